/**
 * Closes sockets. A client that reads gets time for the data that is still queued; one that does not read
 * is closed immediately.
 */
import type { Duplex } from 'node:stream';

const LINGER_MS = 2_000;

/**
 * Destroys the socket once it has taken nothing of `backlog` for a while. Data from the client does not
 * prolong that.
 */
export function closeWhenFlushed(socket: Duplex, backlog: () => number): void {
  if (socket.destroyed) return;
  let left = backlog();
  const timer = setInterval(() => {
    const now = backlog();
    if (now === 0 || now >= left) socket.destroy();
    left = now;
  }, LINGER_MS);
  socket.once('close', () => clearInterval(timer));
}
