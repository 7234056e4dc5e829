/** What all monitors share. */
export { ConditionMonitor, type ConditionMonitorDeps, type Report } from './condition-monitor.ts';
export { Monitor, POLL_MS } from './monitor.ts';
