/**
 * Keeps the connection alive for the next request, because a new TLS connection costs the server more than the request.
 */
import { Agent } from 'node:http';
import type { TLSSocket } from 'node:tls';

export class KeepAliveConnection extends Agent {
  readonly #open: () => TLSSocket;

  /** `open`: creates a connection if there is none, or if it is in use. */
  constructor(open: () => TLSSocket) {
    super({ keepAlive: true, maxFreeSockets: 1 });
    this.#open = open;
  }

  override createConnection(): TLSSocket {
    return this.#open();
  }
}
