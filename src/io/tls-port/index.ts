/**
 * TLS and plain HTTP on the same port, and TLS with the pair's secret, for the backchannel, the admin API and the
 * witness.
 */
export { endsOf } from './ends.ts';
export {
  identityOf,
  isSameText,
  KEYED_CIPHER,
  keyedClient,
  keyedServer,
  keyOf,
  type SharedKey,
} from './shared-key.ts';
export { isSecure, TlsPort, type TlsPortParts } from './tls-port.ts';
