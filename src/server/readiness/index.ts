/** Finds out whether the standby would serve the same clients, and run the same forwards, triggers and services. */
export { probesOf, runProbe, type Probe } from './machine-keys.ts';
export { ReadinessMonitor } from './readiness-monitor.ts';
