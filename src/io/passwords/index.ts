/** Password hashing on a real machine: the credentials that are stored, and the slow hash that checks them. */
export {
  credentialFrom,
  passwordIssue,
  generatedPassword,
  passwordRecord,
  type CredentialRequest,
} from './credential.ts';
export { NodeScrypt } from './scrypt.ts';
