/**
 * Services: programs that run on one of two servers. The decisions here have no side effects;
 * `features/services/runtime` executes them.
 */
export {
  KILL_AFTER_MS,
  LEASE_MARGIN_MS,
  ServiceLease,
  type LeaseResponse,
  type LeaseRequest,
  type ServiceRole,
} from './service-lease.ts';
export {
  OUTDATED_TEXTS,
  ServiceScheduler,
  type ProcessExit,
  type ServiceEffect,
  type ServiceStatus,
  type SchedulerInput,
} from './service-scheduler.ts';
export { type OperatorOverride } from './service-entry.ts';
export { serviceStopMsMax } from './stop-order.ts';
export { RegistryLease, type RegistryRow } from './registry-lease.ts';
export { type Addresses } from './address-options.ts';
export {
  serviceLeaseMs,
  withoutRepositories,
  type ServiceOptions,
  type ServiceDefinitions,
} from './service-options.ts';
export { announcementAfter } from './announcements.ts';
