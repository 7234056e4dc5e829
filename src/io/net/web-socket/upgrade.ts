/** Takes the upgrade requests of an HTTP server, and refuses requests. */
import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { closeWhenFlushed } from '../close-socket.ts';

export type UpgradeEvents = Readonly<{
  /** Node no longer reads `request.socket`. `head`: the bytes that came after the request. */
  upgrade: (request: IncomingMessage, head: Buffer) => void;
  /** The request announces a body, so it is not a WebSocket's. The caller must close `request.socket`. */
  hasBody: (request: IncomingMessage) => void;
}>;

/**
 * While a body is outstanding, Node continues to parse the connection, and wraps it in a further stream. That
 * stream repeats the socket's errors, which end the process if nothing listens for them.
 */
export function onUpgrade(server: Server, events: UpgradeEvents): void {
  server.on('upgrade', (request, stream, head) => {
    stream.on('error', () => undefined);
    const { 'content-length': length = '0', 'transfer-encoding': encoding } = request.headers;
    if (Number(length) > 0 || encoding !== undefined) events.hasBody(request);
    else events.upgrade(request, head);
  });
}

/**
 * Sends a last answer and discards everything that follows. If the socket were closed with unread bytes, the
 * kernel would reset the connection, and the answer would be lost. `head`: the status, and further header fields.
 */
export function respondAndClose(socket: Duplex, head: readonly string[], why: string): void {
  // Requests that came in the same packet as the first one are still reported.
  if (!socket.writable) return;
  const body = `${why}\n`;
  const fields = [
    'Connection: close',
    'Content-Type: text/plain',
    `Content-Length: ${Buffer.byteLength(body)}`,
  ];
  // Otherwise Node's parser would continue, and report an error for each piece.
  socket
    .removeAllListeners('data')
    .on('data', () => undefined)
    .resume();
  socket.end([`HTTP/1.1 ${head.join('\r\n')}`, ...fields, '', body].join('\r\n'));
  closeWhenFlushed(socket, () => socket.writableLength);
}
