/** Runs the triggers, which alert operators once about each event, even across a failover. */
export { AlertCoordinator, type AlertRole } from './alert-coordinator.ts';
