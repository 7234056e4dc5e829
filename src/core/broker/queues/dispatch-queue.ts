/**
 * A queue whose messages are dispatched. On the active server, it also tracks which member has which message, what
 * happened to earlier deliveries, and the cursors. On the standby no member has any, so this is just the queue.
 * `Unacked`: the record kept of each message dispatched (see unacked-deliveries.ts).
 */
import { assert, IntMap } from '../../../base/index.ts';
import { queuedBytes, readMessage } from '../checkpoint/stored-page.ts';
import { type DeliveryHistory, NO_IDS, type QueuedMessage, type QueuedQos } from '../operations/delivery.ts';
import { DEFAULT_PRIORITY, type Message } from '../operations/message.ts';
import { Cursor, type CursorReader, type CursorSource } from './cursor.ts';
import { DelayedCount } from './delayed-count.ts';
import { Delays } from './delays.ts';
import type { DeliveryBounds } from './delivery-bounds.ts';
import { DISPATCH_LIMITS, type DispatchLimits } from './dispatch-limits.ts';
import { annotationsCost, type FailureCounts } from './failure-counts.ts';
import type { IdIndex } from './id-index.ts';
import type { Owner } from './message-groups.ts';
import { Priorities } from './priorities.ts';
import type { QueuePolicy } from './queue-policy.ts';
import type { MessageQueue } from './message-queue.ts';
import type { Stage } from './stages.ts';
import { type BackoffState, NONE_WAITING, WaitingMessages } from './waiting-messages.ts';

/** With more cursors, requeued messages are joined into one range, and each cursor keeps fewer ranges. */
const [FEW_CURSORS, RANGES_MAX] = [16, 16_384] as const;

/** One failure in this many is never skipped, because a message without a count may keep those with one from the consumers. */
const ALWAYS_COUNTED = 1_000;

type Dispatched = Readonly<{ number: number; member: Owner; stage: Stage }>;

/** Stands for a message that is leaving without a delivery. */
const LEAVING = { stage: 'leaving' } as const;
/** The same for one that is locked. */
const PREPARED = { stage: 'prepared' } as const;

/** A message of `source` that no member has. `history`: null if it was never sent and has no annotations. */
export type AvailableMessage<Unacked extends Dispatched> = Readonly<{
  source: DispatchQueue<Unacked>;
  cursor: Cursor;
  queued: QueuedMessage;
  history: DeliveryHistory | null;
}>;

/** What both servers keep about the messages of the queue. */
export interface StoredFailures {
  readonly failures: Pick<FailureCounts, 'all' | 'size'>;
  readonly deliveryBounds: DeliveryBounds;
  failuresOf(number: number): number;
  annotationsOf(number: number): Uint8Array | null;
  onRemoved(number: number): void;
}

/** What only this server knows about a message that has come back. */
type Returned = {
  isRedelivery: boolean;
  /** Its redelivery is counted, and no program has seen it since. */
  isCounted: boolean;
  /** Includes uncommitted ones. */
  failures: number;
  /** See `DeliveryHistory`. */
  wasSeen: boolean;
  releases: number;
  releasedBy: WeakSet<object> | null;
  /** How often it came back because the server had refused the program's work. */
  refusals: number;
  extraAttempts: number;
  /** See last-attempts.ts. */
  isSuspect: boolean;
  annotations: Uint8Array | null;
};

export class DispatchQueue<Unacked extends Dispatched> implements CursorSource {
  readonly queue: MessageQueue;
  readonly isScheduled: boolean;
  hasDeadLetters = false;
  limits: DispatchLimits = DISPATCH_LIMITS;
  readonly holding = new Set<Cursor>();
  readonly priorities = new Priorities();
  readonly delays = new Delays();
  /** Null if its consumers can't have selectors. */
  readonly index: IdIndex | null;
  /** Size of the annotations that consumers have left since this server became active. */
  annotationBytes = 0;
  readonly delayed: DelayedCount;
  /** Number of failures that this server has counted. */
  failures = 0;
  /** The last message whose work the server has refused, until it leaves or fails by itself. */
  refusal: Readonly<{ number: number; why: string }> | null = null;
  /** Null if no message waits for its redelivery. */
  waiting: WaitingMessages | null = null;
  /** After a takeover: the stored failures that have yet to be checked for a wait. */
  #toRestore: ReturnType<FailureCounts['all']> | null = null;
  readonly #stored: StoredFailures | null;
  /** The messages that are not available, each with what knows its stage. */
  readonly #unavailable = new IntMap<Unacked | typeof LEAVING | typeof PREPARED>();
  /**
   * The messages that prepared XA branches have acknowledged, on both servers. `unheld`: those without a delivery whose message
   * groups don't wait for them yet. Null until there is one.
   */
  #locks: Readonly<{ all: Set<number>; unheld: Set<number> }> | null = null;
  readonly #returned = new Map<number, Returned>();
  /** Number of those that have failed. */
  #failed = 0;
  /** For each unacked message of a message group, its ID and the function that gives the message up. */
  readonly #grouped = new Map<number, Readonly<{ id: string; giveUp: () => void }>>();
  readonly #cursors = new Map<CursorReader, Cursor>();
  /** The numbers that the cursors must read again, and that they don't know of yet. */
  #toReread: Readonly<{ from: number; to: number }> | null = null;
  /**
   * Messages with lower numbers may have been sent by a server that was active earlier, which may be this one. Null:
   * it is not known yet.
   */
  #maybeSentThrough: number | null = null;

  constructor(
    queue: MessageQueue,
    isScheduled = false,
    stored: StoredFailures | null = null,
    index: IdIndex | null = null,
  ) {
    this.index = index;
    this.queue = queue;
    this.delayed = new DelayedCount(queue);
    this.isScheduled = isScheduled;
    this.#stored = stored;
  }

  /** Number of messages in the stage `available`. */
  get undelivered(): number {
    return this.queue.length - this.#unavailable.size;
  }

  /** Their size. Visits all other messages. */
  undeliveredBytes(): number {
    let { bytes } = this.queue;
    for (const [number] of this.#unavailable.entries()) {
      const queued = this.queue.get(number);
      if (queued !== null) bytes -= queuedBytes(queued);
    }
    return bytes;
  }

  /** Number of messages in the stage `prepared`. */
  get locked(): number {
    return this.#locks?.all.size ?? 0;
  }

  /** The messages that wait for their redelivery. Only the active server knows them. */
  get backoff(): BackoffState {
    return this.waiting ?? NONE_WAITING;
  }

  /** Undefined if only this server has the queue. */
  get bounds(): DeliveryBounds | undefined {
    return this.#stored?.deliveryBounds;
  }

  /** `failedMax`: see `GroupDispatch.limitFailed`. */
  hasTooManyWaiting(failedMax: number): boolean {
    const { count, heldBack } = this.backoff;
    return count >= failedMax || count + heldBack >= this.limits.waiting;
  }

  /** Call this before messages are dispatched. The first call marks those in the queue as redeliveries. */
  begin(): void {
    this.#maybeSentThrough ??= this.queue.next;
  }

  /** Marks the messages in the queue as redeliveries. Call this when a server has become active. */
  onClaim(): void {
    this.#maybeSentThrough = this.queue.next;
    this.bounds?.onClaim(this.queue.next);
    if (this.#stored !== null && this.#stored.failures.size > 0)
      this.#toRestore = this.#stored.failures.all();
    this.index?.schedule();
  }

  /** Adds a message without a member's own flags, which are set on delivery. Returns true if `priorities` has changed. */
  add(message: Message, qos: QueuedQos): boolean {
    const { number } = this.queue.add(message, { qos, isRetained: false, ids: NO_IDS });
    this.index?.onAdded(number, message, this.#unavailable.size === 0);
    const { priority, deliverAt } = message;
    if (deliverAt !== null && this.isScheduled) this.delayed.onAdded(number, deliverAt);
    if (priority === DEFAULT_PRIORITY || !this.isScheduled) return false;
    if (this.priorities.throughOf(priority) < number)
      for (const cursor of this.#cursors.values()) cursor.onPriority(priority, number);
    this.priorities.add(priority, number);
    return true;
  }

  /** Returns the reader's next message; null if there is none. Call `shift` on its cursor to take it. */
  peek(reader: CursorReader, now: number): AvailableMessage<Unacked> | null {
    if (this.delays.dueAt <= now) this.delays.takeDue(now, (from, to) => this.reread(from, to));
    if (this.#toReread !== null) this.#tellCursors(this.#toReread);
    // Most groups never use one of their two queues.
    if (this.queue.length === 0 && !this.#cursors.has(reader)) return null;
    const cursor = this.cursorOf(reader);
    const queued = cursor.peek(now);
    return queued && { source: this, cursor, queued, history: this.#historyOf(queued) };
  }

  /** Returns this message out of turn; null if it is not available. */
  pick(reader: CursorReader, number: number): AvailableMessage<Unacked> | null {
    const queued = this.isAvailable(number, false) ? this.queue.get(number) : null;
    if (readMessage(queued) === null) return null;
    return queued && { source: this, cursor: this.cursorOf(reader), queued, history: null };
  }

  /** Returns true if messages of this member's message groups wait until it has capacity. */
  isHoldingFor(reader: CursorReader, member: object): boolean {
    return this.#cursors.get(reader)?.isHoldingFor(member) === true;
  }

  cursorOf(reader: CursorReader): Cursor {
    let cursor = this.#cursors.get(reader);
    if (cursor === undefined) this.#cursors.set(reader, (cursor = new Cursor(this, reader)));
    return cursor;
  }

  /** See `Cursor.hasReadAll`. */
  hasReadAll(reader: CursorReader): boolean {
    return this.#cursors.get(reader)?.hasReadAll ?? this.queue.length === 0;
  }

  /** Call this when the reader has no consumer left. */
  forget(reader: CursorReader): void {
    const cursor = this.#cursors.get(reader);
    if (cursor !== undefined) this.holding.delete(cursor);
    this.#cursors.delete(reader);
  }

  /** See `MessageGroups.addNewcomer`. */
  addNewcomer(reader: CursorReader, member: object, until: number): void {
    this.#cursors.get(reader)?.addNewcomer(member, until);
  }

  /** Call this when one of the reader's members gets no more messages. Returns true if others may now get more. */
  onDetached(reader: CursorReader, member: object): boolean {
    return this.#cursors.get(reader)?.onDetached(member) === true;
  }

  /** The message must be in the queue. */
  stageOf(number: number): Stage {
    const found = this.#unavailable.get(number);
    return found === undefined ? 'available' : this.isLocked(number) ? 'prepared' : found.stage;
  }

  isLocked(number: number): boolean {
    return this.#locks?.all.has(number) === true;
  }

  /** From now on the message does not become available, whatever happens to its delivery or to this server. */
  lock(number: number): void {
    if (this.queue.get(number) === null) return;
    (this.#locks ??= { all: new Set(), unheld: new Set() }).all.add(number);
    if (!this.#unavailable.has(number)) this.#markPrepared(number);
  }

  /** If the message has a delivery, that decides what becomes of it. */
  unlock(number: number): void {
    if (!this.#removeLock(number) || this.#unavailable.get(number) !== PREPARED) return;
    this.waiting?.remove(number);
    this.requeue([{ number, isRedelivery: true }]);
  }

  /** A browser also sees the messages that members have and have not settled. */
  isAvailable(number: number, isBrowser: boolean): boolean {
    const stage = this.stageOf(number);
    return stage === 'available' || (isBrowser && stage === 'lent');
  }

  /** `found`: absent for a message that the member had before it was stored. Such a message has no group. */
  markUnacked(unacked: Unacked, found?: AvailableMessage<Unacked>): void {
    const { number, member } = unacked;
    assert(!this.#unavailable.has(number), 'a message has one delivery at a time', number);
    this.#unavailable.set(number, unacked);
    this.#release(number);
    const id = found?.queued.message.groupId ?? null;
    if (found !== undefined && id !== null && this.isScheduled)
      this.#grouped.set(number, { id, giveUp: found.cursor.assign(id, member) });
  }

  /** Returns the record of the member that has the message; null if none has it. */
  unackedOf(number: number): Unacked | null {
    const found = this.#unavailable.get(number);
    return found !== undefined && 'member' in found ? found : null;
  }

  /** Returns the records of all messages dispatched, in no particular order. */
  allUnacked(): Unacked[] {
    if (this.#unavailable.size === 0) return [];
    return [...this.#unavailable.entries()].flatMap(([, found]) => ('member' in found ? [found] : []));
  }

  /** Marks a message that will be removed. Returns false if it is gone, was marked before, or a member has it. */
  markLeaving(number: number): boolean {
    if (!this.isAvailable(number, false) || this.queue.get(number) === null) return false;
    this.#unavailable.set(number, LEAVING);
    this.#release(number);
    return true;
  }

  /** Makes messages available again that were dispatched or leaving. */
  requeue(messages: readonly Readonly<{ number: number; isRedelivery: boolean }>[]): void {
    for (const { number, isRedelivery } of messages) {
      this.#takeBack(number);
      if (isRedelivery) Object.assign(this.#returnedOf(number), { isRedelivery, isCounted: false });
      if (this.isLocked(number)) this.#markPrepared(number);
      else this.reread(number, number + 1);
    }
  }

  /** Makes all cursors read the numbers from `from` to before `to` again. */
  reread(from: number, to: number): void {
    const other = this.#toReread ?? { from, to };
    this.#toReread = { from: Math.min(from, other.from), to: Math.max(to, other.to) };
    if (this.#cursors.size <= FEW_CURSORS) this.#tellCursors(this.#toReread);
  }

  /** Lets a message wait for its redelivery. It must also be requeued. */
  postpone(number: number, delayMs: number, groupId = this.#grouped.get(number)?.id ?? null): void {
    this.#waitingMessages.add(number, groupId, delayMs);
  }

  /**
   * Restores one wait after a takeover, or lets the group of one locked message wait for it. Returns how many bytes it has
   * read; null if none is left. Until then no message may be dispatched.
   */
  restoreWait(now: number, group: Readonly<{ policy: QueuePolicy }>): number | null {
    if (this.#locks !== null) for (const number of this.#locks.unheld) return this.#holdGroupOf(number);
    const next = this.#toRestore?.next();
    if (next === undefined || next.done === true) return (this.#toRestore = null);
    const [number, { dueAt = 0 }] = next.value;
    const { redeliveryDelay, redeliveryDelayMax } = group.policy;
    const delayMs = redeliveryDelay === 0 ? 0 : Math.min(dueAt - now, redeliveryDelayMax);
    const message = delayMs > 0 ? readMessage(this.queue.get(number)) : null;
    if (message !== null) this.postpone(number, delayMs, message.groupId);
    return message?.bytes ?? 0;
  }

  /** See `WaitingMessages.step`. */
  stepWaits(now: number): boolean {
    if (this.waiting?.step(now) === true) return true;
    if (this.waiting?.isEmpty === true) this.waiting = null;
    return false;
  }

  /** Includes the failures that are not committed yet. */
  failuresOf(number: number): number {
    return Math.max(this.#returned.get(number)?.failures ?? 0, this.#stored?.failuresOf(number) ?? 0);
  }

  /** Returns true if this failure gives the message no count, because it has none yet and too many others have one. */
  skipFailure(number: number, failedMax: number): boolean {
    const failed = Math.max(this.#failed, this.#stored?.failures.size ?? 0);
    if (failed < failedMax || this.failuresOf(number) > 0) return false;
    if ((this.failures + 1) % ALWAYS_COUNTED === 0) return false;
    this.failures += 1;
    return true;
  }

  /** Counts a failure before it is committed. */
  countFailure(number: number): void {
    this.failures += 1;
    if (this.refusal?.number === number) this.refusal = null;
    const returned = this.#returnedOf(number);
    if (returned.failures === 0) this.#failed += 1;
    returned.failures = this.failuresOf(number) + 1;
  }

  /** Returns how many releases the message has had on this server; 0 if this is the member's first. */
  countRelease(number: number, member: object): number {
    const returned = this.#returnedOf(number);
    const isRepeated = (returned.releasedBy ??= new WeakSet()).has(member);
    returned.releasedBy.add(member);
    return isRepeated ? 1 + (returned.releases += 1) : 0;
  }

  /** See `Returned.refusals`. Returns the new count. */
  countRefusal(number: number): number {
    return (this.#returnedOf(number).refusals += 1);
  }

  /** Returns the new count. */
  countExtraAttempt(number: number): number {
    return (this.#returnedOf(number).extraAttempts += 1);
  }

  isSuspect(number: number): boolean {
    return this.#returned.size > 0 && this.#returned.get(number)?.isSuspect === true;
  }

  markSeen(number: number): void {
    this.#returnedOf(number).wasSeen = true;
  }

  markCounted(number: number): void {
    this.#returnedOf(number).isCounted = true;
  }

  isCounted(number: number): boolean {
    return this.#returned.get(number)?.isCounted === true;
  }

  markSuspect(number: number): void {
    this.#returnedOf(number).isSuspect = true;
  }

  /** Sets the annotations of a message before they are committed. */
  annotate(number: number, annotations: Uint8Array): void {
    const returned = this.#returnedOf(number);
    this.annotationBytes +=
      annotationsCost(annotations.length) - annotationsCost(returned.annotations?.length);
    returned.annotations = annotations;
  }

  /** Removes a message, even if a member has it. Returns null if it is not in the queue, which does no harm. */
  remove(number: number): QueuedMessage | null {
    this.#takeBack(number);
    this.#removeLock(number);
    if (this.#returned.size > 0) {
      const returned = this.#returned.get(number);
      this.annotationBytes -= annotationsCost(returned?.annotations?.length);
      if (returned !== undefined && returned.failures > 0) this.#failed -= 1;
      this.#returned.delete(number);
    }
    this.#release(number);
    this.waiting?.remove(number);
    if (this.refusal?.number === number) this.refusal = null;
    this.#stored?.onRemoved(number);
    const removed = this.queue.remove(number);
    this.index?.onRemoved(number);
    this.delayed.onRemoved(number);
    return removed;
  }

  /** Forgets all records. When this server starts again, every message in the queue is available unless it is locked. */
  reset(): void {
    for (const records of [
      this.#unavailable,
      this.#returned,
      this.#grouped,
      this.#cursors,
      this.holding,
      this.delays,
    ])
      records.clear();
    this.index?.clear();
    this.#maybeSentThrough = this.#toReread = this.#toRestore = this.waiting = this.refusal = null;
    this.annotationBytes = this.#failed = 0;
    for (const number of this.#locks?.all ?? []) this.#markPrepared(number);
  }

  get #waitingMessages(): WaitingMessages {
    return (this.waiting ??= new WaitingMessages((due) => this.reread(due, due + 1)));
  }

  #markPrepared(number: number): void {
    this.#unavailable.set(number, PREPARED);
    this.#locks?.unheld.add(number);
    this.#release(number);
  }

  /** Returns how many bytes it has read. */
  #holdGroupOf(number: number): number {
    const message = readMessage(this.queue.get(number));
    this.#locks?.unheld.delete(number);
    this.#waitingMessages.addLocked(number, message?.groupId ?? null);
    return message?.bytes ?? 0;
  }

  #removeLock(number: number): boolean {
    this.#locks?.unheld.delete(number);
    return this.#locks?.all.delete(number) === true;
  }

  #tellCursors({ from, to }: Readonly<{ from: number; to: number }>): void {
    const rangesMax = RANGES_MAX * Math.min(FEW_CURSORS / this.#cursors.size, 1);
    for (const cursor of this.#cursors.values()) cursor.reread(from, to, rangesMax);
    this.#toReread = null;
  }

  #release(number: number): void {
    if (this.holding.size > 0) for (const cursor of this.holding) cursor.release(number);
  }

  #takeBack(number: number): void {
    this.#unavailable.delete(number);
    if (this.#grouped.size === 0) return;
    this.#grouped.get(number)?.giveUp();
    this.#grouped.delete(number);
  }

  #returnedOf(number: number): Returned {
    const returned = this.#returned.get(number) ?? {
      isRedelivery: false,
      isCounted: false,
      failures: 0,
      wasSeen: false,
      releases: 0,
      releasedBy: null,
      refusals: 0,
      extraAttempts: 0,
      isSuspect: false,
      annotations: null,
    };
    this.#returned.set(number, returned);
    return returned;
  }

  #historyOf(queued: QueuedMessage): DeliveryHistory | null {
    const { number } = queued;
    const returned = this.#returned.size === 0 ? undefined : this.#returned.get(number);
    const wasSent = number < (this.#maybeSentThrough ?? 0) && this.bounds?.mayBeDelivered(queued) !== false;
    const annotations = returned?.annotations ?? this.#stored?.annotationsOf(number) ?? null;
    if (returned === undefined && !wasSent && annotations === null) return null;
    const least = wasSent || returned?.isRedelivery === true ? 1 : 0;
    return {
      count: Math.max(least, this.failuresOf(number)),
      wasSeen: returned?.wasSeen === true,
      annotations,
    };
  }
}
