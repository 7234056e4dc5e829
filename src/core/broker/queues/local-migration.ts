/** Moves the messages that a group queued without a durable member to its new durable queue, a few at a time. */
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { DispatchedQueue } from './dispatched-queue.ts';
import type { Selection } from './selection.ts';

/** Maximum number of messages moved at the same time. They are in memory twice until they arrive. */
const MIGRATING_MAX = 64;

export class LocalMigration {
  readonly #queue: DispatchedQueue;
  /** Numbers in the local queue that are being moved, in order. */
  #numbers: number[] = [];

  constructor(queue: DispatchedQueue) {
    this.#queue = queue;
  }

  get isMoving(): boolean {
    return this.#numbers.length > 0;
  }

  /** Adds the operations for the next messages, unless earlier ones are not committed yet. */
  takeOps(group: OpId, selection: Selection, now: number, ops: Op[]): void {
    if (this.isMoving) return;
    const { local } = this.#queue;
    while (this.#numbers.length < MIGRATING_MAX) {
      const available = local.peek(selection, now);
      if (available === null) return;
      const { number, message } = available.queued;
      local.markLeaving(number);
      this.#numbers.push(number);
      ops.push({ type: 'bring', group, ...message.content });
    }
  }

  /** The durable queue has the oldest message now. Returns true if the next ones can follow. */
  onCommitted(): boolean {
    const number = this.#numbers.shift();
    if (number !== undefined) this.#queue.local.remove(number);
    return this.#numbers.length === 0;
  }

  requeue(): void {
    this.#queue.local.requeue(this.#numbers.map((number) => ({ number, isRedelivery: false })));
  }

  clear(): void {
    this.#numbers = [];
  }
}
