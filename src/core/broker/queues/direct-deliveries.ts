/**
 * The non-persistent messages that consumers of a declared queue have got without a commit. Only the active server knows
 * them, and an acknowledgement ends them. Before anything else happens to one, the operation `bring` stores it, and its
 * delivery continues as that of the stored message. Source: PROTOCOL.md §2 Ack.
 */
import { assert, required } from '../../../base/index.ts';
import { Message, type OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { CursorReader } from './cursor.ts';
import { DispatchQueue, type AvailableMessage } from './dispatch-queue.ts';
import { MemoryQueue } from './queue.ts';
import type { Settlements } from './settlements.ts';
import type { GroupMember, LostConsumer, RequeuedDelivery, UnackedDelivery } from './unacked-deliveries.ts';

type Source = DispatchQueue<UnackedDelivery>;

/** A message that is not acknowledged within this time is stored. */
const UNSTORED_MS_MAX = 100;
/** The next request can arrive before a responder has acknowledged the last one. */
const HELD_MAX = 2;
/** A larger message is always stored, so that these need no limit of their own. */
export const DIRECT_BYTES_MAX = 64 * 1024;

export const takesDirect = ({ consumer, groupDeliveries }: GroupMember): boolean =>
  consumer?.takesDirect?.() === true && (groupDeliveries?.unsettled ?? 0) < HELD_MAX;

export class DirectDeliveries {
  readonly #source: Source = new DispatchQueue(new MemoryQueue());
  readonly #settlements: Settlements;
  /** Messages with lower numbers are proposed, and those below `#wantedThrough` will be. */
  #proposedThrough = 0;
  #wantedThrough = 0;
  /** The numbers of the messages whose operation is not committed yet, in order. */
  readonly #storing: number[] = [];
  /** What happens to a message once it is stored, by its number. */
  readonly #outcomes = new Map<number, () => void>();

  constructor(settlements: Settlements) {
    this.#settlements = settlements;
  }

  get isStoring(): boolean {
    return this.#storing.length > 0;
  }

  /** True while a message is on its way back to the queue. No other may pass it. */
  get isReturning(): boolean {
    return this.#outcomes.size > 0;
  }

  /** The pair time at which to call `store`. */
  get dueAt(): number {
    const oldest = this.#source.queue.from(this.#wantedThrough);
    return oldest === null ? Infinity : (oldest.message.content.arrivedAt ?? 0) + UNSTORED_MS_MAX;
  }

  /** Returns what `assign` returns, and keeps the message if that is true. */
  add(
    message: Message,
    reader: CursorReader,
    assign: (available: AvailableMessage<UnackedDelivery>) => boolean,
  ): boolean {
    const number = this.#source.queue.next;
    this.#source.add(message, 1);
    const isAssigned = assign(required(this.#source.pick(reader, number), 'the message that was added'));
    if (!isAssigned) this.#source.remove(number);
    return isAssigned;
  }

  /** The next `takeOps` stores all messages so far. Returns false if there are none. */
  store(): boolean {
    this.#wantedThrough = this.#source.queue.next;
    return this.#source.queue.from(this.#proposedThrough) !== null;
  }

  /** Holds back the dispatch until all messages so far are stored. */
  awaitStored(): void {
    for (const unacked of this.#source.allUnacked()) this.defer(unacked, null);
  }

  /** Returns false if the message is not one of these. Otherwise, its first `outcome` is called when it is stored. */
  defer(unacked: UnackedDelivery, outcome: (() => void) | null): boolean {
    if (unacked.source !== this.#source || !unacked.isQueued) return false;
    if (!this.#hasOutcome(unacked)) this.#outcomes.set(unacked.number, outcome ?? NO_OUTCOME);
    this.store();
    return true;
  }

  /**
   * Call this after an acknowledgement. A message that ends before it is proposed is never stored, so nothing may wait
   * for that. Returns true if something did.
   */
  onSettled({ source, number, isQueued }: UnackedDelivery): boolean {
    const isGone = source === this.#source && !isQueued && number >= this.#proposedThrough;
    return isGone && this.#outcomes.delete(number);
  }

  /** See `DeliveryOwner.requeueUnacked`. */
  requeueUnacked(deliveries: readonly RequeuedDelivery[], isLost: boolean, which: LostConsumer): void {
    const stored = deliveries.filter(({ unacked }) => unacked.source !== this.#source);
    this.#settlements.requeueUnacked(stored, isLost, which);
    const direct = deliveries
      .filter(({ unacked }) => unacked.source === this.#source && !this.#hasOutcome(unacked))
      .sort((a, b) => a.unacked.number - b.unacked.number);
    // Only the oldest message is to blame for a lost consumer.
    const isSuspected = isLost && !stored.some(({ wasSent }) => wasSent);
    const requeue = (): void => this.#settlements.requeueUnacked(direct, isSuspected, which);
    for (const delivery of direct) {
      delivery.unacked.stage = 'done';
      this.defer(delivery.unacked, delivery === direct.at(-1) ? requeue : null);
    }
  }

  /** Returns the operations to propose. Call this before taking that of the delivery bounds, which it may raise. */
  takeOps(group: OpId, { bounds, queue }: Source): Op[] {
    const ops: Op[] = [];
    if (this.#proposedThrough === this.#wantedThrough) return ops;
    // Their bytes may belong to the buffer of a socket, and their consumers may keep them for long.
    Message.compactTogether(this.#source.queue.since(this.#proposedThrough));
    for (const { number, message } of this.#source.queue.since(this.#proposedThrough)) {
      if (number >= this.#wantedThrough) break;
      bounds?.admit(queue.next + this.#storing.length, message.priority, 0);
      this.#storing.push(number);
      ops.push({ type: 'bring', group, ...message.content });
    }
    this.#proposedThrough = this.#wantedThrough;
    assert(
      this.#outcomes.size <= this.#storing.length,
      'the dispatch waits only for messages that are being stored',
    );
    return ops;
  }

  /** Called when the oldest operation is committed. Its message is the newest of `stored`. */
  onStored(stored: Source): void {
    const number = required(this.#storing.shift(), 'a message that is being stored');
    const storedNumber = stored.queue.next - 1;
    const unacked = this.#source.unackedOf(number);
    const queued = this.#source.remove(number);
    if (unacked !== null && queued !== null) {
      unacked.moveTo(stored, storedNumber);
      stored.adopt(unacked);
      stored.bounds?.onDelivered({ ...queued, number: storedNumber });
    } else {
      assert(stored.markLeaving(storedNumber), 'no consumer has a message that was just stored');
      this.#settlements.remove(stored, storedNumber, false);
    }
    const outcome = this.#outcomes.get(number);
    this.#outcomes.delete(number);
    outcome?.();
  }

  /** Forgets all messages, because their queue has ended or this server is no longer active. */
  end(): void {
    this.#source.reset();
    const outcomes = [...this.#outcomes.values()];
    this.#outcomes.clear();
    for (const outcome of outcomes) outcome();
  }

  #hasOutcome({ number }: UnackedDelivery): boolean {
    return (this.#outcomes.get(number) ?? NO_OUTCOME) !== NO_OUTCOME;
  }
}

const NO_OUTCOME = (): void => undefined;
