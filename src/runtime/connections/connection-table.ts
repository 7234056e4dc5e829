/** The open connections of all protocols: which have a client and a session, and why the last ones have ended. */
import type { Session } from '../../core/broker/index.ts';
import type { Connection } from './connection.ts';
import { DisconnectHistory, type LastDisconnect } from './disconnect-history.ts';
import type { Layer } from './traffic/client-traffic.ts';

export class ConnectionTable {
  readonly all = new Set<Connection>();
  readonly bySession = new Map<Session, Connection>();
  /** The connected clients that have no session. */
  readonly identified = new Set<Connection>();
  readonly #history = { mqtt: new DisconnectHistory(), jms: new DisconnectHistory() };

  /** Returns the connections of accepted clients. They can open and close during the iteration. */
  *connected(): Iterable<Connection> {
    yield* this.bySession.values();
    yield* this.identified;
  }

  /** `describe`: returns what to remember of its end; null: nothing. */
  remove(connection: Connection, describe: (() => LastDisconnect) | null): void {
    const { clientId, session } = connection;
    this.all.delete(connection);
    if (session !== null) this.bySession.delete(session);
    const layer = this.identified.delete(connection) ? 'jms' : 'mqtt';
    if (clientId !== null && describe !== null) this.#history[layer].add(clientId, describe());
  }

  lastDisconnectOf(clientId: string, layer: Layer): LastDisconnect | null {
    return this.#history[layer].of(clientId);
  }

  /** Call this after all connections were closed. */
  clear(): void {
    this.bySession.clear();
    for (const history of Object.values(this.#history)) history.clear();
  }
}
