/**
 * Determines who a client is and what it may do, from the replicated users and rules. Only slow hashes have
 * to wait for their turn.
 */
export {
  type Access,
  type LoginResult,
  type ClientCredentials,
  type ClientIdentity,
  type ClientPermissions,
  type LoginRefusal,
  type ScramLogin,
} from './access.ts';
export { AccessController } from './access-gate.ts';
export { HashSemaphore } from './hash-places.ts';
export { PasswordVerifier } from './password-checks.ts';
export { accessErrors, describeClient } from './faults.ts';
export { accessOptions, type AccessOptions } from './options.ts';
