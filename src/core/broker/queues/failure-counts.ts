/**
 * Counts how often readers have failed to process each message of a declared queue, and keeps the annotations that
 * they have left with it and the time of its redelivery. Each count has a key of its own, which goes with its message.
 * All are in memory: a requeued message keeps its position, so there are about as many as
 * readers have in flight or as wait for their redelivery.
 * A dead letter has an entry only for its annotations, whose total is limited.
 * Source: PROTOCOL.md §1 (state).
 */
import { FAILURE_BYTES } from '../checkpoint/state-bytes.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { failuresKey, failuresValue, type MessageFailures } from '../checkpoint/keys.ts';
import type { OpId } from '../operations/message.ts';

const COUNT_MAX = 0xffff_ffff;

/** The memory that the annotations of one message take, with their entry in a map. */
export const annotationsCost = (bytes: number | undefined): number => (bytes === undefined ? 0 : bytes + 256);

export class FailureCounts {
  annotationBytes = 0;
  readonly #queue: OpId;
  readonly #checkpoints: CheckpointTracker;
  /** By the number of the message. */
  readonly #counts = new Map<number, MessageFailures>();

  constructor(queue: OpId, checkpoints: CheckpointTracker) {
    this.#queue = queue;
    this.#checkpoints = checkpoints;
  }

  /** Number of messages that have a count. */
  get size(): number {
    return this.#counts.size;
  }

  of(number: number): number {
    return this.#counts.get(number)?.count ?? 0;
  }

  annotationsOf(number: number): Uint8Array | null {
    return this.#counts.get(number)?.annotations ?? null;
  }

  /** By the number of the message. They may change during the iteration. */
  all(): Iterator<readonly [number, MessageFailures], unknown> {
    return this.#counts.entries();
  }

  /** Adds to the count. Annotations replace the previous ones. */
  add(number: number, failures: 0 | 1, annotations: Uint8Array | undefined, dueAt?: number): void {
    const previous = this.#counts.get(number);
    const count = Math.min((previous?.count ?? 0) + failures, COUNT_MAX);
    const next = { count, annotations: annotations ?? previous?.annotations, dueAt };
    if (previous !== undefined) this.#count(previous, -1);
    this.restore(number, next);
    this.#checkpoints.change(failuresKey(this.#queue, number), failuresValue(next), previous !== undefined);
  }

  /** Call this when the message has left the queue. */
  forget(number: number): void {
    const previous = this.#counts.size === 0 ? undefined : this.#counts.get(number);
    if (previous === undefined) return;
    this.#counts.delete(number);
    this.#count(previous, -1);
    this.#checkpoints.change(failuresKey(this.#queue, number), null, true);
  }

  clear(): void {
    for (const number of this.#counts.keys()) this.forget(number);
  }

  restore(number: number, failures: MessageFailures): void {
    this.#counts.set(number, failures);
    this.#count(failures, 1);
  }

  #count({ annotations }: MessageFailures, change: 1 | -1): void {
    const bytes = annotationsCost(annotations?.length);
    this.annotationBytes += change * bytes;
    this.#checkpoints.stateBytes.count('failures', change, FAILURE_BYTES + bytes, annotations?.length);
  }

  /** Returns the keys and values with which the counts are stored. */
  *entries(): Iterable<Readonly<{ key: Uint8Array; value: Uint8Array }>> {
    for (const [number, failures] of this.#counts)
      yield { key: failuresKey(this.#queue, number), value: failuresValue(failures) };
  }
}
