/**
 * Limits idle connections to the admin port, so that operators can always connect. Connections without a valid token
 * have a limit of their own; above it, a new connection replaces the oldest. An authenticated connection stays open
 * while the server handles its request.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** Maximum number of idle connections with a valid token, and also of those without. */
const IDLE_MAX = 64;

export class IdleConnectionLimiter {
  /** Connections that have not sent a valid token, oldest first. */
  readonly #unauthenticated = new Set<Duplex>();
  /** Authenticated connections that are waiting for their next request. */
  readonly #authenticated = new Set<Duplex>();

  constructor(server: Server) {
    server.on('connection', (socket: Socket) => {
      socket.once('close', () => this.#remove(socket));
      this.#markIdle(this.#unauthenticated, socket);
    });
  }

  /** Keeps an authenticated connection open until its request is answered. */
  keepOpen(socket: Duplex, onResponse: (then: () => void) => void): void {
    this.#remove(socket);
    onResponse(() => {
      if (!socket.destroyed) this.#markIdle(this.#authenticated, socket);
    });
  }

  #markIdle(idle: Set<Duplex>, socket: Duplex): void {
    idle.add(socket);
    const [oldest] = idle;
    if (idle.size <= IDLE_MAX || oldest === undefined) return;
    this.#remove(oldest);
    oldest.destroy();
  }

  #remove(socket: Duplex): void {
    this.#unauthenticated.delete(socket);
    this.#authenticated.delete(socket);
  }
}
