/**
 * Accepts a connection from a load balancer: removes the PROXY header before TLS or HTTP read it.
 * Source: proxy-header.ts.
 */
import type { Socket } from 'node:net';
import { readProxyHeader, type IpEndpoint } from './proxy-header.ts';

export type ProxyEvents = Readonly<{
  /**
   * The header was read, and the bytes after it were put back. The socket is paused. `source`: null if the
   * balancer names no client.
   */
  accepted: (source: IpEndpoint | null) => void;
  refused: (why: string) => void;
}>;

/** The header's own limit bounds the number of bytes. The caller must set a time limit. */
export function acceptProxyHeader(socket: Socket, events: ProxyEvents): void {
  let received: Buffer = Buffer.alloc(0);
  const take = (bytes: Buffer): void => {
    received = received.length === 0 ? bytes : Buffer.concat([received, bytes]);
    const header = readProxyHeader(received);
    if (header.kind === 'more') return;
    socket.off('data', take);
    if (header.kind === 'refused') return events.refused(header.why);
    socket.pause();
    const rest = received.subarray(header.bytes);
    if (rest.length > 0) socket.unshift(rest);
    events.accepted(header.source);
  };
  socket.on('data', take);
  // The socket was paused before.
  socket.resume();
}
