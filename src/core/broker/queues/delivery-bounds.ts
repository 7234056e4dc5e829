/**
 * The delivery bounds of a queue: for each priority, a number from which no message was given to a consumer. After a
 * takeover, only messages below them are marked as redelivered. The active server commits them well ahead, so that
 * steady delivery does not wait, and never delivers beyond them. Source: docs/reference/queues.md.
 */
import { ByteReader, ByteWriter } from '../../../base/index.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { stateKey } from '../checkpoint/keys.ts';
import { readList, writeList } from '../operations/content-codec.ts';
import type { QueuedMessage } from '../operations/delivery.ts';
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';

/** A bound is at least this far ahead, or this many times the messages in flight. It is raised when half of that is used. */
const [AHEAD_MIN, AHEAD_FACTOR] = [400, 4] as const;

type Bounds = readonly number[];
const NONE: Bounds = Array.from({ length: 10 }, () => 0);

/** Shared by all queues. Only the active server sets it. */
export type DeliveryTracking = {
  /** The bounds hold for the messages from this entry on. Null: the pair has no bounds. */
  fromSeq: number | null;
};

export class DeliveryBounds {
  readonly #queue: OpId;
  readonly #checkpoints: CheckpointTracker;
  readonly #tracking: DeliveryTracking;
  #committed = NONE;
  /** As they were when this server became active. */
  #inherited = NONE;
  /** The lowest bounds that would be true. Null: the inherited ones. */
  #delivered: number[] | null = null;
  #wanted = NONE;
  /** One proposal is in flight at a time. */
  #proposed: Bounds | null = null;

  constructor(queue: OpId, checkpoints: CheckpointTracker, tracking: DeliveryTracking) {
    this.#queue = queue;
    this.#checkpoints = checkpoints;
    this.#tracking = tracking;
  }

  /** Null if nothing is stored. */
  get value(): Buffer | null {
    if (this.#committed === NONE) return null;
    const writer = new ByteWriter(96);
    writeList(writer, this.#committed, (bound) => writer.u64(bound));
    return writer.take();
  }

  restore(value: Buffer): void {
    const reader = new ByteReader(value);
    this.#committed = readList(reader, () => reader.u64());
  }

  /** Called when the operation is committed. */
  apply(bounds: Bounds): void {
    const existed = this.#committed !== NONE;
    this.#committed = bounds;
    if (this.#proposed !== null && this.#wanted === this.#proposed) this.#wanted = bounds;
    this.#proposed = null;
    this.#checkpoints.change(stateKey('deliveryBounds', this.#queue), this.value, existed);
  }

  /** Called when a claim is committed. No message from the number `next` on can have been delivered. */
  onClaim(next: number): void {
    if (this.#committed.some((bound) => bound > next))
      this.apply(this.#committed.map((bound) => Math.min(bound, next)));
    this.#inherited = this.#wanted = this.#committed;
    this.#delivered = this.#proposed = null;
  }

  end(): void {
    if (this.#committed !== NONE) this.apply(NONE);
  }

  /** Returns true if a server that was active earlier may have delivered the message, provided that it was queued then. */
  mayBeDelivered({ number, message }: QueuedMessage): boolean {
    return (
      message.opId.seq < (this.#tracking.fromSeq ?? Infinity) ||
      number < (this.#inherited[message.priority] ?? Infinity)
    );
  }

  /** Returns false if the message must wait for a commit. Check `hasOp` afterwards. */
  admit(number: number, priority: number, inFlight: number): boolean {
    if (this.#tracking.fromSeq === null) return true;
    const ahead = Math.max(AHEAD_MIN, AHEAD_FACTOR * inFlight);
    // The bounds of higher priorities rise too, because their messages are delivered first.
    if (number + ahead / 2 >= (this.#wanted[priority] ?? 0))
      this.#wanted = this.#wanted.map((bound, other) =>
        other < priority ? bound : Math.max(bound, number + ahead),
      );
    return number < Math.min(this.#committed[priority] ?? 0, this.#proposed?.[priority] ?? Infinity);
  }

  onDelivered({ number, message: { priority } }: Pick<QueuedMessage, 'number' | 'message'>): void {
    if (this.#tracking.fromSeq === null) return;
    const delivered = (this.#delivered ??= [...this.#inherited]);
    if (number >= (delivered[priority] ?? 0)) delivered[priority] = number + 1;
  }

  /** Takes back what was committed ahead, because the queue has no consumer left. */
  lower(): void {
    const delivered = this.#delivered ?? this.#inherited;
    if (this.#wanted.some((bound, priority) => bound !== delivered[priority])) this.#wanted = [...delivered];
  }

  get hasOp(): boolean {
    return this.#wanted !== this.#committed && this.#proposed === null && this.#tracking.fromSeq !== null;
  }

  takeOp(): Op {
    this.#proposed = this.#wanted;
    return { type: 'boundDeliveries', queue: this.#queue, bounds: this.#proposed };
  }
}
