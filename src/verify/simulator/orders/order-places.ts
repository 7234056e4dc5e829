/** Follows the orders through the queues between which failures and the operator move them. */
import type { Broker, DeclaredQueueView } from '../../../core/broker/index.ts';
import { textOfStored } from '../jms/message-bytes.ts';
import { DEAD_ORDERS, ORDERS, PARKED, type Order, type OrderLog } from './order-log.ts';

/** `number`: that of the message in the queue. */
export type OrderPlace = Readonly<{ order: Order; queue: string; number: number }>;

/** The places that orders have reached and left since the last look. */
export type OrderChanges = Readonly<{ arrived: readonly OrderPlace[]; left: readonly OrderPlace[] }>;

export function ordersIn(log: OrderLog, { name, queue }: DeclaredQueueView, from = 0): OrderPlace[] {
  return Array.from(queue.since(from), ({ number, message }) => ({
    order: log.find(textOfStored(message.payload)),
    queue: name,
    number,
  }));
}

export class OrderPlaces {
  readonly #log: OrderLog;
  readonly #queues = [ORDERS, PARKED, DEAD_ORDERS].map((name) => ({
    name,
    next: 0,
    places: new Set<OrderPlace>(),
  }));
  #seq = 0;

  constructor(log: OrderLog) {
    this.#log = log;
  }

  /** Returns the names of the queues that have the order, once for each copy. */
  of(wanted: Order): string[] {
    return this.#queues.flatMap(({ places }) =>
      [...places].filter(({ order }) => order === wanted).map(({ queue }) => queue),
    );
  }

  /** Ignores a broker that is not ahead of the last one, or whose queues are damaged. */
  update({ appliedSeq, queues }: Broker): OrderChanges {
    const arrived: OrderPlace[] = [];
    const left: OrderPlace[] = [];
    if (appliedSeq <= this.#seq) return { arrived, left };
    const views = this.#queues.flatMap((known) => {
      const view = queues.get(known.name);
      if (view === null) return [];
      const added = ordersIn(this.#log, view, known.next);
      let excess = known.places.size + added.length - view.queue.length;
      const gone = [...known.places].filter(
        ({ number }) => excess > 0 && view.queue.get(number) === null && excess-- > 0,
      );
      return [{ known, queue: view.queue, added, gone }];
    });
    // These reads may be the first to meet the damage.
    if (views.some(({ queue }) => queue.damagedFrom < Infinity)) return { arrived, left };
    this.#seq = appliedSeq;
    for (const { known, queue, added, gone } of views) {
      known.next = queue.next;
      for (const place of added) known.places.add(place);
      for (const place of gone) known.places.delete(place);
      arrived.push(...added);
      left.push(...gone);
    }
    return { arrived, left };
  }
}
