/** Runs the services of a profile on the active server. */
export { InboxPrograms, type InboxProgramsDeps } from './inbox-programs.ts';
export { memberId, nameOfOwner, PairRegistry, type RegistryRequest } from './pair-registry.ts';
export { ServiceRunner } from './service-runner.ts';
