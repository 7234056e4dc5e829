/**
 * Determines who a client is and what it may do, from the replicated users and rules. Only slow hashes have
 * to wait for their turn.
 */
export {
  type Access,
  type LoginResult,
  type ClientCredentials,
  type ClientIdentity,
  type ClientOrigin,
  type ClientPermissions,
  type LoginRefusal,
  type ScramLogin,
  type SentLogin,
} from './access.ts';
export { AccessController } from './access-controller.ts';
export { type DirectoryAccess, type DirectoryAccount, type DirectoryView } from './directory-access.ts';
export { type AccountRecord } from './account-records.ts';
export { DirectoryService } from './directory-service.ts';
export { HashSemaphore } from './semaphore.ts';
export { PasswordVerifier } from './password-verifier.ts';
export { accessErrors, describeClient } from './errors.ts';
export { type AccessOptions } from './options.ts';
export { ACCESS_DEFAULTS } from './options.ts';
export { namesBySubject } from './certificate-users.ts';
export { collectedTopicsOf } from './destination-rights.ts';
