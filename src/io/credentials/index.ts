/**
 * Credentials that this server needs to connect to others: passwords, and the authorities whose certificates
 * it accepts.
 */
export { authoritiesIn, trustedAuthorities } from './authorities.ts';
export { readPasswordFile, readTokenFile } from './password-file.ts';
