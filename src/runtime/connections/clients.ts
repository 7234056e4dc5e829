/** The registry of one protocol's connected clients, by client ID. Other protocols have their own IDs. */
import type { Clock } from '../../base/index.ts';
import type { Connection } from './connection.ts';
import { Rivals } from './rivals.ts';

export class Clients {
  readonly #connections = new Map<string, Connection>();
  readonly #rivals: Rivals;
  readonly #disputed: (clientId: string, former: Connection, next: Connection) => void;
  #maximum = 0;

  /** `disputed`: called if clients disconnect each other repeatedly because they use the same name. */
  constructor(clock: Clock, disputed: (clientId: string, former: Connection, next: Connection) => void) {
    this.#rivals = new Rivals(clock);
    this.#disputed = disputed;
  }

  get size(): number {
    return this.#connections.size;
  }

  /** Maximum number of simultaneous clients since this process started. */
  get maximum(): number {
    return this.#maximum;
  }

  get(clientId: string): Connection | null {
    return this.#connections.get(clientId) ?? null;
  }

  /** Gives the name to this connection, and closes a previous one with the same name. */
  claim(clientId: string, connection: Connection): void {
    const former = this.get(clientId);
    if (former !== null) {
      if (this.#rivals.met(clientId)) this.#disputed(clientId, former, connection);
      former.close({ type: 'takenOver' });
    }
    this.#connections.set(clientId, connection);
    this.#maximum = Math.max(this.#maximum, this.size);
  }

  /** Removes a connection that has ended, unless its name already belongs to another one. */
  release(clientId: string, connection: Connection): void {
    if (this.get(clientId) === connection) this.#connections.delete(clientId);
  }

  clear(): void {
    this.#connections.clear();
    this.#rivals.clear();
  }
}
