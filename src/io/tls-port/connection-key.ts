/** The key by which a connection is found again after its TLS handshake. */
import type { Socket } from 'node:net';

/**
 * Identifies a connection by both of its ends. A TLS server does not report which socket it was given, but
 * the sockets below and above TLS have the same ends.
 */
export function connectionKey({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress ?? ''} ${remotePort ?? ''} ${localAddress ?? ''} ${localPort ?? ''}`;
}
