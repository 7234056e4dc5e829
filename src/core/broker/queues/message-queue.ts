/**
 * A queue: the messages that a session has not settled, oldest first. Each gets the queue's next number, which
 * identifies it when it is settled. Numbers are never reused and are the same on both servers. Removing any message
 * costs the same: a settled one leaves a hole until all before it are settled. This queue is only in memory;
 * `durable-queue.ts` has the one that both servers keep.
 */
import type { DeliveryFlags, QueuedMessage } from '../operations/delivery.ts';
import type { Message } from '../operations/message.ts';

/** The operations of a queue, stored or not. */
export interface MessageQueue {
  readonly length: number;
  /** Size of payloads and properties. */
  readonly bytes: number;
  /** The number that the next message will get. */
  readonly next: number;
  /** No message from this number on has an expiry. */
  readonly expiringThrough: number;
  /** No message expires before this pair time (ms). */
  readonly expiresFrom: number;
  /** Pair time (ms) at which the oldest message arrived; null if there is none, or it has no such time. Reads no body. */
  readonly oldestAt: number | null;
  /**
   * The number of the first message that is known to be damaged in the store; otherwise Infinity. The methods that
   * read leave such messages out.
   */
  readonly damagedFrom: number;
  /** Reads the body. Returns false if this message or an earlier one is damaged: consumers must then wait. */
  mayDeliver(queued: QueuedMessage): boolean;
  /** Called when `bytes` has decided that the queue is full. */
  onFull?(): void;
  /** For a `QueueObserver`. Called if it is full for this message. `isAdded`: another one is about to be removed for it. */
  onOverflow?(message: Message, isAdded: boolean): void;
  add(message: Message, flags: DeliveryFlags): QueuedMessage;
  /** Skips the next `count` numbers and returns the first of them. */
  skip(count: number): number;
  get(number: number): QueuedMessage | null;
  /** Returns the oldest message numbered `number` or higher; null if there is none. */
  from(number: number): QueuedMessage | null;
  /** Returns all messages from `number` on, oldest first. */
  since(number: number): Iterable<QueuedMessage>;
  /** Removes a message and returns it. Returns null if it is not in the queue, which does no harm. */
  remove(number: number): QueuedMessage | null;
  /** Deletes the queue from memory and from the store. */
  end(): void;
}

export class MemoryQueue implements MessageQueue {
  readonly expiresFrom = 0;
  readonly damagedFrom = Infinity;
  #slots: (QueuedMessage | null)[] = [];
  /** Index of the queue's first slot in `#slots`. All before it are settled. */
  #head = 0;
  /** The number of the slot at `#head`. */
  #first: number;
  #next: number;
  #length = 0;
  #bytes = 0;

  /** `next`: the first number to assign. */
  constructor(next = 0) {
    this.#first = next;
    this.#next = next;
  }

  get length(): number {
    return this.#length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get next(): number {
    return this.#next;
  }

  get expiringThrough(): number {
    return this.#next;
  }

  get oldestAt(): number | null {
    return this.from(0)?.message.arrivedAt ?? null;
  }

  mayDeliver(): boolean {
    return true;
  }

  add(message: Message, { qos, isRetained, ids }: DeliveryFlags): QueuedMessage {
    const queued = { number: this.#next, message, isRetained, ids, qos };
    while (this.#first + this.#slots.length - this.#head < queued.number) this.#slots.push(null);
    this.#slots.push(queued);
    this.#length += 1;
    this.#bytes += message.bytes;
    this.#next += 1;
    return queued;
  }

  skip(count: number): number {
    const first = this.#next;
    this.#next += count;
    if (this.#length === 0) this.#advanceHead();
    return first;
  }

  get(number: number): QueuedMessage | null {
    return number < this.#first ? null : (this.#slots[number - this.#first + this.#head] ?? null);
  }

  from(number: number): QueuedMessage | null {
    for (let at = Math.max(number, this.#first); at < this.#next; at += 1) {
      const queued = this.get(at);
      if (queued !== null) return queued;
    }
    return null;
  }

  *since(number: number): Iterable<QueuedMessage> {
    for (let queued = this.from(number); queued !== null; queued = this.from(queued.number + 1)) yield queued;
  }

  remove(number: number): QueuedMessage | null {
    const queued = this.get(number);
    if (queued === null) return null;
    this.#slots[number - this.#first + this.#head] = null;
    this.#length -= 1;
    this.#bytes -= queued.message.bytes;
    this.#advanceHead();
    return queued;
  }

  end(): void {
    this.#length = 0;
    this.#bytes = 0;
    this.#advanceHead();
  }

  /** Moves the head to the oldest unsettled message, and sometimes frees the memory before it. */
  #advanceHead(): void {
    if (this.#length === 0) {
      this.#slots.length = 0;
      this.#head = 0;
      this.#first = this.#next;
      return;
    }
    while (this.#slots[this.#head] === null) {
      this.#head += 1;
      this.#first += 1;
    }
    // Only when this frees at least half of the array, so each added element is moved at most once.
    if (this.#head >= 1024 && this.#head * 2 >= this.#slots.length) {
      this.#slots = this.#slots.slice(this.#head);
      this.#head = 0;
    }
  }
}
