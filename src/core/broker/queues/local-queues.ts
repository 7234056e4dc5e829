/**
 * The queues of sessions and groups that are not durable. They exist only in the active server's memory, so
 * they share one limit. At the limit, the longest queue drops its oldest messages. So a client that reads
 * nothing does not harm the others.
 */
import type { ClientDrops } from './client-drops.ts';
import type { SlicedWork } from '../../../base/index.ts';
import type { DeliveryFlags, QueuedMessage } from '../operations/delivery.ts';
import type { Message } from '../operations/message.ts';
import { MemoryQueue } from './queue.ts';
import { QueueTotals } from '../checkpoint/queue-totals.ts';

/**
 * Approximate memory that a message uses in addition to its payload and properties, and that each of its slots in a
 * queue uses.
 */
const MESSAGE_BYTES = 300;
const SLOT_BYTES = 100;

/**
 * Trimming reduces the total to this part of the limit, and in each round the longest queues to this part of
 * the longest.
 */
const KEPT_PART = 15 / 16;
/** Trimming goes no further below the limit than this, because it can't pause. */
const TRIMMED_BYTES_MAX = 1024 * 1024;

export class LocalQueues {
  /** Above `#wantedMax` while that is being lowered. */
  #bytesMax: number;
  #wantedMax: number;
  readonly totals = new QueueTotals();
  readonly #nonEmpty = new Set<LocalQueue>();
  #bytes = 0;
  readonly #drops: ClientDrops;

  constructor(bytesMax: number, drops: ClientDrops) {
    this.#drops = drops;
    this.#bytesMax = this.#wantedMax = bytesMax;
  }

  /** Approximate memory used. */
  get bytes(): number {
    return this.#bytes;
  }

  /** `discard`: removes a message that is in the queue. */
  create(discard: (number: number) => void): LocalQueue {
    return new LocalQueue(this, discard);
  }

  added(queue: LocalQueue, message: Message): void {
    this.#nonEmpty.add(queue);
    this.totals.add(1, message.bytes);
    this.#bytes += SLOT_BYTES;
    // A message is in memory once, however many queues it is in.
    if (message.localRefs === 0) this.#bytes += MESSAGE_BYTES + message.bytes;
    message.localRefs += 1;
  }

  removed(queue: LocalQueue, message: Message): void {
    if (queue.length === 0) this.#nonEmpty.delete(queue);
    this.totals.subtract(1, message.bytes);
    this.#bytes -= SLOT_BYTES;
    message.localRefs -= 1;
    if (message.localRefs === 0) this.#bytes -= MESSAGE_BYTES + message.bytes;
  }

  /** Changes the limit. If the queues are above it, the result lowers it step by step. */
  setLimit(bytesMax: number): SlicedWork<void> {
    this.#wantedMax = bytesMax;
    this.#bytesMax = Math.max(bytesMax, this.#bytes);
    return this.#lowerLimit();
  }

  /** Drops messages until the queues fit the limit. */
  trim(): void {
    // Each round cuts all queues to a part of the longest. Finding the longest before each drop would be slow
    // if there are many.
    while (this.#bytes > this.#bytesMax && this.#nonEmpty.size > 0) {
      const level = this.#longest() * KEPT_PART;
      for (const queue of this.#nonEmpty) {
        this.#cut(queue, level);
        if (this.#bytes <= this.#keptBytes) return;
      }
    }
  }

  *#lowerLimit(): SlicedWork<void> {
    while (this.#bytesMax > this.#wantedMax) {
      this.#bytesMax = Math.max(this.#wantedMax, Math.min(this.#keptBytes, this.#bytes));
      this.trim();
      yield;
    }
  }

  get #keptBytes(): number {
    return Math.max(this.#bytesMax * KEPT_PART, this.#bytesMax - TRIMMED_BYTES_MAX);
  }

  /** Drops the queue's oldest messages until the queue is down to `level` or the total is low enough. */
  #cut(queue: LocalQueue, level: number): void {
    while (sizeOf(queue) > level && this.#bytes > this.#keptBytes) {
      const oldest = queue.from(0);
      if (oldest === null) return;
      queue.discard(oldest.number);
      this.#drops.count('full', 1);
    }
  }

  /** Size of the longest queue. */
  #longest(): number {
    let longest = 0;
    for (const queue of this.#nonEmpty) longest = Math.max(longest, sizeOf(queue));
    return longest;
  }
}

export class LocalQueue extends MemoryQueue {
  readonly discard: (number: number) => void;
  readonly #all: LocalQueues;

  constructor(all: LocalQueues, discard: (number: number) => void) {
    super();
    this.#all = all;
    this.discard = discard;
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

const sizeOf = ({ bytes, length }: LocalQueue): number => bytes + length * SLOT_BYTES;
