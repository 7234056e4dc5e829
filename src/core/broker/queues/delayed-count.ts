/**
 * Counts the delayed messages of a queue, for operators. delays.ts can't, because it knows only those that a consumer has
 * skipped. This keeps one count for each block of numbers, and `recount` reads the blocks that have changed.
 */
import { STEP_BYTES, type SlicedWork } from '../../../base/index.ts';
import { queuedBytes, queuedTimes } from '../checkpoint/stored-page.ts';
import type { QueuedMessage } from '../operations/delivery.ts';
import type { MessageQueue } from './message-queue.ts';

const BLOCK = 256;
/** One `recount` stops after this much work, and the next one continues. */
const STEPS_MAX = 100_000;
/** A larger body is not in the page that is read. */
const MESSAGE_STEPS_MAX = 64;

/** `dueAt`: its earliest delivery time. `hasChanged`: it must be read again even before that. */
type Block = { count: number; dueAt: number; waitingSince: number; hasChanged: boolean };

const blockOf = (number: number): number => number - (number % BLOCK);

function waitingSinceOf(queued: QueuedMessage, now: number): number {
  const { arrivedAt, deliverAt } = queuedTimes(queued);
  return (deliverAt ?? 0) > now ? Infinity : Math.max(arrivedAt ?? Infinity, deliverAt ?? 0);
}

export class DelayedCount {
  /** Includes messages that have become due or were removed since the last `recount`. */
  count = 0;
  /** Pair time (ms) at which the first of them is due. */
  dueAt = Infinity;
  readonly #queue: MessageQueue;
  /** By their first number. */
  readonly #blocks = new Map<number, Block>();
  /** Messages with lower numbers were in the store when it was loaded, and are not counted yet. */
  #unreadThrough: number;
  /** All messages with lower numbers are in `#blocks`. */
  #coveredThrough = 0;
  /** From the last `recount`; 0 if there were no blocks. */
  #waitingSince = 0;

  constructor(queue: MessageQueue) {
    this.#queue = queue;
    this.#unreadThrough = queue.length === 0 ? 0 : queue.next;
  }

  /** As the queue's `oldestAt`, but a message counts only from its delivery time. Null if none is due. */
  get waitingSince(): number | null {
    const since = Math.max(this.#queue.oldestAt ?? Infinity, this.#waitingSince);
    return since === Infinity ? null : since;
  }

  onAdded(number: number, deliverAt: number): void {
    const block = this.#blockAt(blockOf(number));
    block.count += 1;
    block.dueAt = Math.min(block.dueAt, deliverAt);
    this.count += 1;
    this.dueAt = Math.min(this.dueAt, deliverAt);
  }

  onRemoved(number: number): void {
    if (this.#blocks.size === 0) return;
    const block = this.#blocks.get(blockOf(number));
    if (block !== undefined) block.hasChanged = true;
    // The standby never recounts, so its blocks would add up.
    if (this.#blocks.size <= 2 * this.#queue.length) return;
    this.#blocks.clear();
    this.#unreadThrough = this.#queue.next;
    [this.count, this.dueAt, this.#coveredThrough] = [0, Infinity, 0];
  }

  /** Reads no bodies. `now`: pair time (ms). */
  *recount(now: number): SlicedWork<void> {
    let steps = 0;
    // The newest first, because they are most likely to be delayed.
    while (this.#unreadThrough > 0 && steps < STEPS_MAX) {
      const isDone = (this.#queue.from(0)?.number ?? Infinity) >= this.#unreadThrough;
      this.#unreadThrough = isDone ? 0 : blockOf(this.#unreadThrough - 1);
      if (!isDone) steps += yield* this.#read(this.#unreadThrough, now);
    }
    let dueAt = Infinity;
    let waitingSince = this.#blocks.size === 0 ? 0 : yield* this.#cover(now);
    for (const [from, block] of this.#blocks) {
      if ((block.hasChanged || block.dueAt <= now) && steps < STEPS_MAX)
        steps += yield* this.#read(from, now);
      dueAt = Math.min(dueAt, block.dueAt);
      waitingSince = Math.min(waitingSince, block.waitingSince);
      yield;
    }
    this.dueAt = dueAt;
    this.#waitingSince = waitingSince;
  }

  /** Advances to the first message that is in no block, and returns since when it waits. */
  *#cover(now: number): SlicedWork<number> {
    for (let steps = 0; steps < STEPS_MAX; steps += BLOCK) {
      const first = this.#queue.from(this.#coveredThrough);
      if (first === null) break;
      const block = this.#blocks.get(blockOf(first.number));
      if (block === undefined) return waitingSinceOf(first, now);
      // `onAdded` has seen only its delayed messages.
      block.hasChanged = true;
      this.#coveredThrough = Math.min(this.#queue.next, blockOf(first.number) + BLOCK);
      yield MESSAGE_STEPS_MAX;
    }
    return Infinity;
  }

  /** Returns the steps that it took. */
  *#read(from: number, now: number): SlicedWork<number> {
    yield;
    const block = this.#blockAt(from);
    block.hasChanged = false;
    let [count, dueAt, waitingSince, steps, isNeeded] = [0, Infinity, Infinity, 1, false];
    for (const queued of this.#queue.since(from)) {
      if (queued.number >= from + BLOCK) break;
      const deliverAt = queuedTimes(queued).deliverAt ?? 0;
      if (deliverAt > now) [count, dueAt] = [count + 1, Math.min(dueAt, deliverAt)];
      waitingSince = Math.min(waitingSince, waitingSinceOf(queued, now));
      isNeeded ||= deliverAt > 0 || from < this.#coveredThrough;
      const cost = Math.min(1 + queuedBytes(queued) / STEP_BYTES, MESSAGE_STEPS_MAX);
      steps += cost;
      yield cost;
    }
    if (this.#blocks.get(from) !== block) return steps;
    this.count += count - block.count;
    Object.assign(block, { count, dueAt, waitingSince });
    if (!isNeeded) this.#blocks.delete(from);
    return steps;
  }

  #blockAt(from: number): Block {
    let block = this.#blocks.get(from);
    if (block === undefined)
      this.#blocks.set(
        from,
        (block = { count: 0, dueAt: Infinity, waitingSince: Infinity, hasChanged: false }),
      );
    return block;
  }
}
