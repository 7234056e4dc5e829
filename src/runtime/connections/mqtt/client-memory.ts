/** Charges what the server holds for one MQTT connection to the memory for clients. Source: docs/reference/limits.md. */
import type { SubscriptionMemory } from '../../../core/mqtt/index.ts';
import { MemoryBudget, type Holder, type Pools } from '../memory-budget.ts';

/** A durable session is stored as one value, so one client can't have all the memory of a large server. */
const CLIENT_BYTES_MAX = 256 * 1024 * 1024;

/** A filter is held as the subscription's name and in the tree of filters, with up to two bytes for a character. */
const bytesOf = (name: string): number => 600 + 4 * name.length;

export class ClientMemory implements SubscriptionMemory {
  readonly budget: MemoryBudget;
  readonly #shared: Pools['memory'];
  /** Includes those that are not committed yet. */
  readonly #subscriptions = new Set<string>();

  constructor(pools: Pools, holder: Holder) {
    this.budget = new MemoryBudget(pools, holder);
    this.#shared = pools.memory;
  }

  whyNot(name: string): string | null {
    const bytesMax = Math.max(CLIENT_BYTES_MAX, this.#shared.amqp.unfinishedSizeMax);
    return this.budget.whyNoLink(bytesOf(name), bytesMax);
  }

  add(name: string): void {
    if (this.#subscriptions.has(name)) return;
    this.#subscriptions.add(name);
    this.budget.addLink(bytesOf(name));
  }

  delete(name: string): void {
    if (this.#subscriptions.delete(name)) this.budget.addLink(-bytesOf(name));
  }

  /** Call this when the connection has ended. */
  end(): void {
    this.#subscriptions.clear();
    this.budget.endLinks();
  }
}
