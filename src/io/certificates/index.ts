/** Certificates that Lockstep creates itself: for a new pair, and for a server that was given none. */
export { addressBytes } from './address.ts';
export { newAuthority, serverCertificate, type IssuedCertificate } from './certificate.ts';
export { authorityFiles, expiryFor, isKeyOf, isSignedBy } from './authority-files.ts';
