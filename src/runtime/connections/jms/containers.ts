/**
 * The connected clients by their client ID, which AMQP calls a container ID. Several connections may share one, unless one of them asks to be
 * the only one, as JMS clients do. Source: OASIS, "Enforcing Connection Uniqueness".
 */
import type { ProtocolName } from '../../../base/index.ts';
import type { JmsClient } from './jms-client.ts';

export class Containers {
  readonly counts: Partial<Record<ProtocolName, number>> = {};
  readonly #clients = new Map<string, Set<JmsClient>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  *all(): Iterable<JmsClient> {
    for (const clients of this.#clients.values()) yield* clients;
  }

  of(containerId: string): readonly JmsClient[] {
    return [...(this.#clients.get(containerId) ?? [])];
  }

  /** Returns a client that prevents another connection with this container ID; null if there is none. */
  rivalOf(containerId: string, isSole: boolean): JmsClient | null {
    const [first] = this.#clients.get(containerId) ?? [];
    return first !== undefined && (isSole || first.terms.isSole) ? first : null;
  }

  add(client: JmsClient): void {
    const clients = this.#clients.get(client.containerId) ?? new Set();
    this.#clients.set(client.containerId, clients.add(client));
    this.#count(client, 1);
  }

  remove(client: JmsClient): void {
    const clients = this.#clients.get(client.containerId);
    if (clients?.delete(client) !== true) return;
    this.#count(client, -1);
    if (clients.size === 0) this.#clients.delete(client.containerId);
  }

  #count({ connection: { listener } }: JmsClient, change: number): void {
    this.#size += change;
    this.counts[listener.protocol] = (this.counts[listener.protocol] ?? 0) + change;
  }
}
