/**
 * Decides on the encryption between the two servers. Every connection starts without TLS. The
 * listener's first message contains its TLS mode, and the dialer then continues or reconnects with TLS. Both
 * servers put their modes into their nonces, which are in both proofs, so an attacker who changes a mode in
 * transit only ends the connection.
 */
import type { BackchannelOptions } from './options.ts';

export type TlsMode = BackchannelOptions['tls'];

/** Whether a connection is encrypted. */
export type Encryption = 'tls' | 'plain';

export const nonceWith = (id: string, tls: TlsMode): string => `${id} tls:${tls}`;

/** Returns null if the nonce has no mode. Its server is too old for a pair with this one. */
export function tlsIn(nonce: string): TlsMode | null {
  const [, mode] = nonce.split(' tls:');
  return mode === 'offered' || mode === 'required' || mode === 'off' ? mode : null;
}

/**
 * `isLocal`: both servers are on one machine, where nobody else can listen. They then encrypt only if one of
 * them has `required`.
 */
export function negotiateEncryption(own: TlsMode, peers: TlsMode, isLocal: boolean): Encryption | 'none' {
  const modes = [own, peers];
  if (modes.includes('required')) return modes.includes('off') ? 'none' : 'tls';
  return modes.includes('off') || isLocal ? 'plain' : 'tls';
}
