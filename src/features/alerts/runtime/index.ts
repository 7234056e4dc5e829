/** Runs the triggers, which alert operators once about each event, even across a failover. */
export {
  AlertCoordinator,
  type AlertCoordinatorDeps,
  type AlertRole,
  type TriggerStatus,
} from './alert-coordinator.ts';
