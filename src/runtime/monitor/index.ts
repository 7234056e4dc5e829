/** What all monitors share. */
export { Monitor, POLL_MS, savedReports, saveReports } from './monitor.ts';
