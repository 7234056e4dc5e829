/** What all monitors share. */
export { CheckGuard } from './check-guard.ts';
export { ConditionMonitor, type ConditionMonitorDeps, type Report } from './condition-monitor.ts';
export { Monitor, POLL_MS, type MonitorDeps } from './monitor.ts';
