/** Runs the services of a profile on the active server. */
export { InboxPrograms, type InboxProgramsDeps } from './folder-programs.ts';
export { serviceErrors } from './faults.ts';
export {
  memberId,
  nameOfOwner,
  PairRegistry,
  type RegistryResponse,
  type RegistryRequest,
} from './pair-registry.ts';
export { ServiceRunner, type ServiceView, type ServiceRunnerDeps } from './service-runner.ts';
export { type FloatingAddressStatus } from './held-addresses.ts';
