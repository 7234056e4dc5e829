/**
 * A queue whose messages are dispatched. On the active server, it also tracks which member has which message. On the
 * standby no member has any, so this is just the queue. `Unacked`: the record kept of each message dispatched (see
 * taker.ts).
 */
import { NumberTable } from '../../../base/index.ts';
import type { Queued } from '../operations/delivery.ts';
import type { MessageQueue } from './queue.ts';

type Numbered = Readonly<{ number: number }>;

/** A message of `stock` that no member has. `isDup`: it may have been sent to a member before. */
export type Free<Given extends Numbered> = Readonly<{ stock: Stock<Given>; queued: Queued; isDup: boolean }>;

/** The same, identified by its number. */
type Again = Numbered & Readonly<{ isDup: boolean }>;

export class Stock<Given extends Numbered> {
  readonly queue: MessageQueue;
  readonly #given = new NumberTable<Given>();
  /** All lower numbers were dispatched or set aside. Those that were requeued are in `#requeued`, in order. */
  #through = 0;
  #again: Again[] = [];
  /** Expired messages whose removal is not committed yet. */
  readonly #expired = new Set<number>();
  /**
   * Messages with lower numbers were in the queue before this server started to dispatch any, so they may have been
   * sent earlier, by the other server or by this one. Null: it has not started.
   */
  #foundThrough: number | null = null;

  constructor(queue: MessageQueue) {
    this.queue = queue;
  }

  /** Call this when this server starts to dispatch messages. */
  begin(): void {
    this.#foundThrough ??= this.queue.next;
  }

  /** Returns the oldest available message; null if there is none. */
  peek(): Free<Given> | null {
    for (let again = this.#again[0]; again !== undefined; again = this.#again[0]) {
      const queued = this.queue.get(again.number);
      if (queued !== null) return { stock: this, queued, isDup: again.isDup };
      this.#again.shift();
    }
    let queued = this.queue.from(this.#through);
    while (queued !== null && this.#given.has(queued.number)) queued = this.queue.from(queued.number + 1);
    this.#through = queued === null ? this.queue.next : queued.number;
    if (queued === null) return null;
    return { stock: this, queued, isDup: queued.number < (this.#foundThrough ?? 0) };
  }

  /** Marks the message returned by `peek` as no longer available. */
  shift({ queued: { number } }: Free<Given>): void {
    if (this.#again[0]?.number === number) this.#again.shift();
    else this.#through = number + 1;
  }

  give(given: Given): void {
    this.#given.set(given.number, given);
  }

  /** Returns the record of the member that has the message; null if none has it. */
  lentOf(number: number): Given | null {
    return this.#given.get(number) ?? null;
  }

  /** Returns the records of all messages dispatched, in no particular order. */
  lents(): Given[] {
    return this.#given.size === 0 ? [] : Array.from(this.#given.entries(), ([, given]) => given);
  }

  /** Forgets which member had the message. It stays in the queue until its removal is committed. */
  finish(number: number): void {
    this.#given.delete(number);
  }

  /** Marks a message as expired. Returns false if it is gone, was marked before, or a member has it. */
  expire(number: number): boolean {
    if (this.#given.has(number) || this.#expired.has(number) || this.queue.get(number) === null) return false;
    this.#expired.add(number);
    return true;
  }

  /** Requeues messages that were dispatched but not settled. */
  free(messages: readonly Again[]): void {
    if (messages.length === 0) return;
    for (const { number } of messages) this.#given.delete(number);
    this.#again = [...messages, ...this.#again].sort((a, b) => a.number - b.number);
  }

  /** Removes a message, even if a member has it. Returns null if it is not in the queue, which does no harm. */
  remove(number: number): Queued | null {
    this.#given.delete(number);
    if (this.#expired.size > 0) this.#expired.delete(number);
    return this.queue.remove(number);
  }

  /** Forgets all records. When this server starts again, every message in the queue is available. */
  cease(): void {
    this.#given.clear();
    this.#again = [];
    this.#expired.clear();
    this.#through = 0;
    this.#foundThrough = null;
  }
}
