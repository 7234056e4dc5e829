/** Certificates that Lockstep creates itself: for a new pair, and for a server that was given none. */
export { addressBytes } from './address.ts';
export {
  choicesIn,
  newAuthority,
  serverCertificate,
  USUAL_CHOICES,
  type CertificateChoices,
  type IssuedCertificate,
} from './certificate.ts';
export { KEY_TYPES } from './x509.ts';
export { authorityFiles, expiryFor, isKeyOf, isSignedBy } from './authority-files.ts';
