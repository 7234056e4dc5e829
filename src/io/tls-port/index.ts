/**
 * TLS and plain HTTP on the same port, and TLS with the pair's secret, for the backchannel, the admin API and the
 * witness.
 */
export { connectionKey } from './connection-key.ts';
export { acceptedSecrets, secretsOf, type PairSecrets, type SecretSource } from './pair-secrets.ts';
export {
  chosenSecret,
  keyNameIn,
  pskIdentity,
  isSameSecret,
  KEYED_CIPHER,
  keyedClient,
  keyedServer,
  derivePsk,
  type SharedKey,
} from './shared-key.ts';
export { isSecure, TlsPort } from './tls-port.ts';
