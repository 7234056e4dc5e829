/**
 * The connected AMQP clients by their container ID. Several connections may share one, unless one of them asks to be
 * the only one, as JMS clients do. Source: OASIS, "Enforcing Connection Uniqueness".
 */
import type { ConnectedClient } from './connected-client.ts';

export class Containers {
  readonly #clients = new Map<string, Set<ConnectedClient>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  *all(): Iterable<ConnectedClient> {
    for (const clients of this.#clients.values()) yield* clients;
  }

  of(containerId: string): readonly ConnectedClient[] {
    return [...(this.#clients.get(containerId) ?? [])];
  }

  /** Returns a client that prevents another connection with this container ID; null if there is none. */
  rivalOf(containerId: string, isSole: boolean): ConnectedClient | null {
    const [first] = this.#clients.get(containerId) ?? [];
    return first !== undefined && (isSole || first.isSole) ? first : null;
  }

  add(client: ConnectedClient): void {
    const clients = this.#clients.get(client.containerId) ?? new Set();
    this.#clients.set(client.containerId, clients.add(client));
    this.#size += 1;
  }

  remove(client: ConnectedClient): void {
    const clients = this.#clients.get(client.containerId);
    if (clients?.delete(client) !== true) return;
    this.#size -= 1;
    if (clients.size === 0) this.#clients.delete(client.containerId);
  }
}
