/**
 * Determines who a client is and what it may do, from the replicated users and rules. Only slow hashes have
 * to wait for their turn.
 */
export {
  type Access,
  type Admission,
  type Credentials,
  type Identity,
  type Permissions,
  type Refusal,
  type ScramConversation,
} from './access.ts';
export { AccessGate } from './access-gate.ts';
export { HashPlaces } from './hash-places.ts';
export { PasswordChecks } from './password-checks.ts';
export { accessFaults, whoText } from './faults.ts';
export { accessOptions, type AccessOptions } from './options.ts';
