/** Records the messages that commits add to a queue, in order. */
import type { Broker } from '../../../core/broker/index.ts';
import { idOfStored } from '../clients/queue-log.ts';

export class QueueArrivals {
  readonly ids: string[] = [];
  readonly #name: string;
  #next = 0;
  #queues: Broker['queues'] | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  /** Call this at each commit. Returns the IDs of the new messages. */
  update({ queues }: Pick<Broker, 'queues'>): string[] {
    this.#queues = queues;
    const known = this.ids.length;
    for (const { number, message } of queues.get(this.#name)?.queue.since(this.#next) ?? []) {
      this.ids.push(idOfStored(message));
      this.#next = number + 1;
    }
    return this.ids.slice(known);
  }

  has(id: string): boolean {
    // A busy server applies a commit in later turns.
    if (this.#queues !== null) this.update({ queues: this.#queues });
    return this.ids.includes(id);
  }
}
