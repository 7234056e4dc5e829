/**
 * Limits pipelining, in which a client sends requests without waiting for answers. Node reports all of them at once. One
 * packet could then make the server compute thousands of answers in one turn, and keep them until the client reads.
 */
import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';

/** Requests that may wait behind the current one. A connection with more is closed. */
const WAITING_MAX = 100;

/** Returns a listener that passes on a connection's next request when the previous answer has been sent. */
export function oneAtATime(handle: RequestListener): RequestListener {
  const waiting = new WeakMap<Socket, number>();
  return (request, response) => {
    if (response.socket !== null) return handle(request, response);
    const { socket } = request;
    const count = (change: number): number => {
      waiting.set(socket, (waiting.get(socket) ?? 0) + change);
      return waiting.get(socket) ?? 0;
    };
    if (count(1) > WAITING_MAX) return void socket.destroy();
    // Node gives an answer its socket when all earlier ones are sent. Other connections get their turn first.
    response.once('socket', () =>
      setImmediate(() => {
        count(-1);
        if (!socket.destroyed) handle(request, response);
      }),
    );
  };
}
