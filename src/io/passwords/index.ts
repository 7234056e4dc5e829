/** Password hashing on a real machine: the credentials that are stored, and the slow hash that checks them. */
export { credentialFrom, passwordIssue, generatedPassword, passwordRecord } from './credential.ts';
export { NodeScrypt } from './scrypt.ts';
