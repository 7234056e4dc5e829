/**
 * Services: programs that run on one of two servers. The decisions here have no side effects;
 * `runtime/services` executes them.
 */
export {
  KILL_AFTER_MS,
  NO_SERVICES,
  LEASE_MARGIN_MS,
  ServiceLease,
  type LeaseResponse,
  type LeaseRequest,
  type ServiceRole,
} from './lease.ts';
export {
  ServiceScheduler,
  type ProcessExit,
  type ServiceEffect,
  type ServiceStatus,
  type ServiceState,
  type SchedulerInput,
  type OperatorOverride,
} from './roster.ts';
export { serviceStopMsMax } from './ending.ts';
export { RegistryLease, type RegistryRow } from './row-lease.ts';
export { type RegistryOptions } from './registry-options.ts';
export { type AddressOptions, type Addresses } from './address-options.ts';
export { serviceLeaseMs, withoutRepositories, type ServiceOptions, type ServiceDefinitions } from './service-options.ts';
