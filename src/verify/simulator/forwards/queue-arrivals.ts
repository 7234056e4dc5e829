/** Records the messages that commits add to a queue, in order. */
import type { Broker } from '../../../core/broker/index.ts';
import { idOfStored } from '../clients/queue-log.ts';

export class QueueArrivals {
  readonly ids: string[] = [];
  readonly #name: string;
  #next = 0;

  constructor(name: string) {
    this.#name = name;
  }

  /** Call this at each commit. Returns the IDs of the new messages. */
  update({ queues }: Pick<Broker, 'queues'>): string[] {
    const known = this.ids.length;
    for (const { number, message } of queues.get(this.#name)?.queue.since(this.#next) ?? []) {
      this.ids.push(idOfStored(message));
      this.#next = number + 1;
    }
    return this.ids.slice(known);
  }
}
