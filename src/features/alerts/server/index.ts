/** Alerts in a running server. */
export { alertRoleOf, openTriggers, reportingRole } from './open-triggers.ts';
