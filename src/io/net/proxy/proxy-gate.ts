/**
 * Accepts a connection from a load balancer: removes the PROXY header before TLS or HTTP read it.
 * Source: proxy-header.ts.
 */
import type { Socket } from 'node:net';
import { readProxyHeader, type Endpoint } from './proxy-header.ts';

export type ProxyEvents = Readonly<{
  /**
   * The header was read, and the bytes after it were put back. The socket is paused. `source`: null if the
   * balancer names no client.
   */
  passed: (source: Endpoint | null) => void;
  refused: (why: string) => void;
}>;

/** The header's own limit bounds the number of bytes. The caller must set a time limit. */
export function readThroughProxy(socket: Socket, events: ProxyEvents): void {
  let had: Buffer = Buffer.alloc(0);
  const take = (bytes: Buffer): void => {
    had = had.length === 0 ? bytes : Buffer.concat([had, bytes]);
    const header = readProxyHeader(had);
    if (header.kind === 'more') return;
    socket.off('data', take);
    if (header.kind === 'refused') return events.refused(header.why);
    socket.pause();
    const rest = had.subarray(header.bytes);
    if (rest.length > 0) socket.unshift(rest);
    events.passed(header.source);
  };
  socket.on('data', take);
  // The socket was paused before.
  socket.resume();
}
