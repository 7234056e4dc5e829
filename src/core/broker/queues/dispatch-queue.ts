/**
 * A queue whose messages are dispatched. On the active server, it also tracks which member has which message. On the
 * standby no member has any, so this is just the queue. `Unacked`: the record kept of each message dispatched (see
 * unacked-deliveries.ts).
 */
import { IntMap } from '../../../base/index.ts';
import type { QueuedMessage } from '../operations/delivery.ts';
import type { MessageQueue } from './queue.ts';

type Numbered = Readonly<{ number: number }>;

/** A message of `source` that no member has. `isRedelivery`: it may have been sent to a member before. */
export type AvailableMessage<Unacked extends Numbered> = Readonly<{
  source: DispatchQueue<Unacked>;
  queued: QueuedMessage;
  isRedelivery: boolean;
}>;

/** The same, identified by its number. */
type Redelivery = Numbered & Readonly<{ isRedelivery: boolean }>;

export class DispatchQueue<Unacked extends Numbered> {
  readonly queue: MessageQueue;
  readonly #unacked = new IntMap<Unacked>();
  /** All lower numbers were dispatched or set aside. Those that were requeued are in `#requeued`, in order. */
  #through = 0;
  #requeued: Redelivery[] = [];
  /** Expired messages whose removal is not committed yet. */
  readonly #expired = new Set<number>();
  /**
   * Messages with lower numbers may have been sent by a server that was active earlier, which may be this one. Null:
   * it is not known yet.
   */
  #maybeSentThrough: number | null = null;
  readonly #onRemoved: ((number: number) => void) | null;

  constructor(queue: MessageQueue, onRemoved: ((number: number) => void) | null = null) {
    this.queue = queue;
    this.#onRemoved = onRemoved;
  }

  /** Call this before messages are dispatched. The first call marks those in the queue as redeliveries. */
  begin(): void {
    this.#maybeSentThrough ??= this.queue.next;
  }

  /** Marks the messages in the queue as redeliveries. Call this when a server has become active. */
  onClaim(): void {
    this.#maybeSentThrough = this.queue.next;
  }

  /** Returns the oldest available message; null if there is none. */
  peek(): AvailableMessage<Unacked> | null {
    for (let redelivery = this.#requeued[0]; redelivery !== undefined; redelivery = this.#requeued[0]) {
      const queued = this.queue.get(redelivery.number);
      if (queued !== null) return { source: this, queued, isRedelivery: redelivery.isRedelivery };
      this.#requeued.shift();
    }
    let queued = this.queue.from(this.#through);
    while (queued !== null && this.#unacked.has(queued.number)) queued = this.queue.from(queued.number + 1);
    this.#through = queued === null ? this.queue.next : queued.number;
    if (queued === null) return null;
    return { source: this, queued, isRedelivery: queued.number < (this.#maybeSentThrough ?? 0) };
  }

  /** Marks the message returned by `peek` as no longer available. */
  shift({ queued: { number } }: AvailableMessage<Unacked>): void {
    if (this.#requeued[0]?.number === number) this.#requeued.shift();
    else this.#through = number + 1;
  }

  markUnacked(unacked: Unacked): void {
    this.#unacked.set(unacked.number, unacked);
  }

  /** Returns the record of the member that has the message; null if none has it. */
  unackedOf(number: number): Unacked | null {
    return this.#unacked.get(number) ?? null;
  }

  /** Returns the records of all messages dispatched, in no particular order. */
  allUnacked(): Unacked[] {
    return this.#unacked.size === 0 ? [] : Array.from(this.#unacked.entries(), ([, unacked]) => unacked);
  }

  /** Forgets which member had the message. It stays in the queue until its removal is committed. */
  finish(number: number): void {
    this.#unacked.delete(number);
  }

  /** Marks a message as expired. Returns false if it is gone, was marked before, or a member has it. */
  markExpired(number: number): boolean {
    if (this.#unacked.has(number) || this.#expired.has(number) || this.queue.get(number) === null)
      return false;
    this.#expired.add(number);
    return true;
  }

  /** Requeues messages that were dispatched but not settled. */
  requeue(messages: readonly Redelivery[]): void {
    if (messages.length === 0) return;
    for (const { number } of messages) this.#unacked.delete(number);
    this.#requeued = [...messages, ...this.#requeued].sort((a, b) => a.number - b.number);
  }

  /** Removes a message, even if a member has it. Returns null if it is not in the queue, which does no harm. */
  remove(number: number): QueuedMessage | null {
    this.#unacked.delete(number);
    if (this.#expired.size > 0) this.#expired.delete(number);
    this.#onRemoved?.(number);
    return this.queue.remove(number);
  }

  /** Forgets all records. When this server starts again, every message in the queue is available. */
  reset(): void {
    this.#unacked.clear();
    this.#requeued = [];
    this.#expired.clear();
    this.#through = 0;
    this.#maybeSentThrough = null;
  }
}
