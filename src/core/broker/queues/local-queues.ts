/**
 * The queues of sessions and groups that are not durable. They exist only in the active server's memory, so they share one
 * limit. At the limit, the longest queues overflow: they end, and their subscribers are disconnected. So a client that reads
 * nothing does not harm the others, and no open connection misses a message.
 */
import type { DeliveryFlags, QueuedMessage } from '../operations/delivery.ts';
import type { Message } from '../operations/message.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import { isFullFor } from './overflow.ts';
import { MemoryQueue, type MessageQueue } from './message-queue.ts';
import { QueueTotals } from '../checkpoint/queue-totals.ts';

/**
 * Approximate memory that a message uses in addition to its payload and properties, and that each of its slots in a
 * queue uses.
 */
const MESSAGE_BYTES = 300;
const SLOT_BYTES = 100;

/** Trimming reduces the total to this part of the limit, because it sorts all queues. */
const KEPT_PART = 15 / 16;

export class LocalQueues {
  /** A lower limit applies from the next message on. */
  bytesMax: number;
  readonly totals = new QueueTotals();
  readonly #nonEmpty = new Set<LocalQueue>();
  #bytes = 0;
  #hasGrown = false;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Approximate memory used. */
  get bytes(): number {
    return this.#bytes;
  }

  /** `overflow`: empties the queue and has its subscribers disconnected, unless a durable queue will get its messages. */
  create(overflow: () => void): LocalQueue {
    return new LocalQueue(this, overflow);
  }

  added(queue: LocalQueue, message: Message): void {
    this.#nonEmpty.add(queue);
    this.totals.add(1, message.bytes);
    this.#bytes += SLOT_BYTES;
    // A message is in memory once, however many queues it is in.
    if (message.localRefs === 0) this.#bytes += MESSAGE_BYTES + message.bytes;
    message.localRefs += 1;
    this.#hasGrown = true;
  }

  removed(queue: LocalQueue, message: Message): void {
    if (queue.length === 0) this.#nonEmpty.delete(queue);
    this.totals.subtract(1, message.bytes);
    this.#bytes -= SLOT_BYTES;
    message.localRefs -= 1;
    if (message.localRefs === 0) this.#bytes -= MESSAGE_BYTES + message.bytes;
  }

  /** Call this after a message was routed. Lets the longest queues overflow until the others fit the limit. */
  trim(): void {
    const isOver = this.#hasGrown && this.#bytes > this.bytesMax;
    this.#hasGrown = false;
    if (!isOver) return;
    for (const queue of [...this.#nonEmpty].sort((a, b) => sizeOf(b) - sizeOf(a))) {
      if (this.#bytes <= this.bytesMax * KEPT_PART) return;
      queue.overflow();
    }
  }
}

export class LocalQueue extends MemoryQueue {
  readonly overflow: () => void;
  readonly #all: LocalQueues;

  constructor(all: LocalQueues, overflow: () => void) {
    super();
    this.#all = all;
    this.overflow = overflow;
  }

  override add(message: Message, flags: DeliveryFlags): QueuedMessage {
    const queued = super.add(message, flags);
    this.#all.added(this, message);
    return queued;
  }

  override remove(number: number): QueuedMessage | null {
    const queued = super.remove(number);
    if (queued !== null) this.#all.removed(this, queued.message);
    return queued;
  }

  override end(): void {
    const messages = [...this.since(0)];
    super.end();
    for (const { message } of messages) this.#all.removed(this, message);
  }
}

/** A subscriber that has read everything is not behind, however large the next message is. */
export const isTooFarBehind = (queue: MessageQueue, bounds: QueueBounds, message: Message): boolean =>
  queue.length > 0 && isFullFor(queue, bounds, message);

const sizeOf = ({ bytes, length }: LocalQueue): number => bytes + length * SLOT_BYTES;
