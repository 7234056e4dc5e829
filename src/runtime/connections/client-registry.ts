/** The registry of one protocol's connected clients, by client ID. Other protocols have their own IDs. */
import type { Clock } from '../../base/index.ts';
import type { Connection } from './connection.ts';
import { ClientIdConflicts } from './client-id-conflicts.ts';

export class ClientRegistry {
  readonly #connections = new Map<string, Connection>();
  readonly #conflicts: ClientIdConflicts;
  readonly #onConflict: (clientId: string, previous: Connection, next: Connection) => void;

  /** `onConflict`: called if clients disconnect each other repeatedly because they use the same name. */
  constructor(clock: Clock, onConflict: (clientId: string, previous: Connection, next: Connection) => void) {
    this.#conflicts = new ClientIdConflicts(clock);
    this.#onConflict = onConflict;
  }

  get size(): number {
    return this.#connections.size;
  }

  get(clientId: string): Connection | null {
    return this.#connections.get(clientId) ?? null;
  }

  /** Gives the name to this connection, and closes a previous one with the same name. */
  claim(clientId: string, connection: Connection): void {
    const previous = this.get(clientId);
    if (previous !== null) {
      if (this.#conflicts.record(clientId)) this.#onConflict(clientId, previous, connection);
      previous.close({ type: 'takenOver' });
    }
    this.#connections.set(clientId, connection);
  }

  /** Removes a connection that has ended, unless its name already belongs to another one. */
  release(clientId: string, connection: Connection): void {
    if (this.get(clientId) === connection) this.#connections.delete(clientId);
  }

  clear(): void {
    this.#connections.clear();
    this.#conflicts.clear();
  }
}
