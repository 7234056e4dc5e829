/**
 * Dispatches a group's messages to its members, on the active server, where they are connected. The next available
 * message (see cursor.ts) goes to the next member in turn that has capacity:
 *
 *     QoS 1   the message stays queued as unacked. When the member's connection ends, it is requeued immediately
 *     QoS 2   to a durable session: an operation moves it there, and it stays with that session (MQTT-4.8.2-4, -5)
 *             to another session: it is settled before it is sent, because the session may end at any time and with
 *             it the knowledge that the message was sent
 *     QoS 0   it is settled before it is sent, too
 *
 * On the standby no member is connected, so this class does nothing there. Source: MQTT 5.0 §4.8.2.
 */
import { assert, required } from '../../../base/index.ts';
import { type Delivery, deliveryOf, type QueuedMessage } from '../operations/delivery.ts';
import { Message, DEFAULT_PRIORITY } from '../operations/message.ts';
import type { DirectSend } from '../operations/submission.ts';
import type { Op } from '../operations/op.ts';
import { cachedFieldsOf } from '../operations/selector-fields.ts';
import { temporaryNameIn } from '../operations/temporary-address.ts';
import { ConnectedMembers } from './connected-members.ts';
import type { Consumer } from './consumer-capacity.ts';
import type { CursorReader } from './cursor.ts';
import type { DeliveryTracking } from './delivery-bounds.ts';
import { DirectDeliveries, takesDirect } from './direct-deliveries.ts';
import type { DispatchLimits } from './dispatch-limits.ts';
import type { AvailableMessage, DispatchQueue } from './dispatch-queue.ts';
import type { DispatchedQueue } from './dispatched-queue.ts';
import { LastAttempts } from './last-attempts.ts';
import { LocalMigration } from './local-migration.ts';
import { OversizedMessages } from './oversized-messages.ts';
import { PrefetchCounts } from './prefetch-counts.ts';
import { type AcknowledgementTimes, ConsumerCounters, QueueCounters } from './queue-counters.ts';
import type { Selection } from './selection.ts';
import { type SelectionContext, Selections, SKIPS_MAX } from './selections.ts';
import { type DropContext, Settlements } from './settlements.ts';
import {
  type DeliveryOwner,
  type Fault,
  type LostConsumer,
  UnackedDelivery,
  type RejectionKind,
  type RequeuedDelivery,
  type GroupMember,
} from './unacked-deliveries.ts';

/**
 * Maximum number of expired messages settled with one proposal. The next ones follow when it is committed.
 */
const EXPIRED_MAX = 1024;

/** Delivery bounds stay for this long after the last consumer, because many programs open one for each message. */
const BOUNDS_KEPT_MS = 100;

/** A message may have to be read from the store. This many bytes count as a step. */
const READ_STEP_BYTES = 8 * 1024;
/** For each message that a cursor skips. */
const SKIP_STEPS = 0.25;

/** Receives a dispatcher's notifications of new work. */
export interface DispatcherContext extends DropContext, SelectionContext {
  /** The member has something new to deliver. */
  ready(member: GroupMember): void;
  /** The dispatcher may have messages to dispatch, and operations to propose as a result. */
  busy(dispatcher: Dispatcher): void;
  /** The dispatcher may have operations to propose. */
  hasOps(dispatcher: Dispatcher): void;
  /** Counts work: see `Broker.work`. */
  count(steps: number): void;
  /** Pair time (ms) until which a new member gets a share of the message groups. */
  sharesUntil: number;
  readonly tracking: DeliveryTracking;
  readonly acknowledgementTimes: AcknowledgementTimes;
  /** A cursor of the dispatcher must go on in a later turn, after `resume`. */
  paused(dispatcher: Dispatcher): void;
  /** The dispatcher has a delayed message that is due at this pair time (ms). */
  delayed(dispatcher: Dispatcher, dueAt: number): void;
}

/** The member whose turn it is, and what it gets. */
type Assignment = Readonly<{ member: GroupMember; delivery: Delivery }>;

const takesTransient = (consumer: Consumer): boolean =>
  consumer.takesTransient?.() ?? consumer.hasCapacity(0);

export class Dispatcher implements DeliveryOwner {
  readonly counters = new QueueCounters();
  readonly #group: DispatchedQueue;
  readonly #context: DispatcherContext;
  readonly #members: ConnectedMembers;
  /** Those that have connected soon after a takeover, and have had no capacity yet. */
  #newcomers: Set<GroupMember> | null = null;
  readonly #selections: Selections;
  readonly #settlements: Settlements;
  readonly #oversized: OversizedMessages;
  /** Null until the queue has had a suspect. */
  #lastAttempts: LastAttempts | null = null;
  /** Null until a message was delivered directly. */
  #direct: DirectDeliveries | null = null;
  /** Null until a message was given out under the setting `prefetchMax`. */
  #prefetched: PrefetchCounts | null = null;
  #transfers = new Map<GroupMember, number[]>();
  /** The pair time at which messages were last dispatched. */
  #dispatchedAt = 0;
  /** The pair time at which to lower the delivery bounds. Null: the next dispatch sets it. */
  #lowersAt: number | null = Infinity;
  readonly #migration: LocalMigration;

  constructor(group: DispatchedQueue, context: DispatcherContext) {
    this.#group = group;
    this.#context = context;
    this.#selections = new Selections(group, context);
    this.#members = new ConnectedMembers({
      selections: this.#selections,
      sources: () => [group.stored ?? undefined, group.local],
      onActivated: (member) => this.offer(member),
      onGroupsFreed: () => this.onMessageAdded(),
    });
    this.#settlements = new Settlements(group, context);
    this.#migration = new LocalMigration(group);
    this.#oversized = new OversizedMessages({
      group,
      attached: this.#members.all,
      deliveryFor: (member, queued) => this.#deliveryFor(member, queued),
      settlements: this.#settlements,
      context,
    });
  }

  /** True if members are connected to this server. */
  get hasConnectedMembers(): boolean {
    return this.#members.all.size > 0;
  }

  get undelivered(): number {
    const { undelivered, backoff } = this.#group.source;
    return this.#isStopped() ? 0 : Math.max(undelivered - backoff.count - backoff.heldBack, 0);
  }

  /** Even if the message is gone, the member must offer its capacity again. */
  onPendingEnded(member: GroupMember): void {
    this.#context.ready(member);
  }

  /** See `Selector.size`. */
  get selectorSize(): number {
    return [...this.#members.all.values()].reduce((sum, { selector }) => sum + (selector?.size ?? 0), 0);
  }

  resume(): void {
    this.#selections.plain.budget.skipsLeft = SKIPS_MAX.plain;
    this.#context.busy(this);
  }

  /** Adds a member that has connected. */
  attach(member: GroupMember, consumer: Consumer): void {
    // An MQTT client may subscribe to the address of a temporary queue, but only the owner gets its messages.
    if (this.#group.declared?.terms?.owner !== undefined && member.onReady === undefined) return;
    const { counters } = this;
    if (!counters.consumers.has(member))
      counters.consumers.set(member, new ConsumerCounters(counters, this.#context.acknowledgementTimes));
    if (this.#dispatchedAt < this.#context.sharesUntil) (this.#newcomers ??= new Set()).add(member);
    this.#group.stored?.begin();
    if (consumer.isBrowser !== true) this.#prepareBounds();
    else this.storeDirect();
    this.#members.add(member, consumer);
    this.#oversized.requeue();
    this.offer(member);
    // It may need reserved numbers before it can get anything.
    this.#context.ready(member);
  }

  /** Removes a member whose connection has ended. Its messages stay unacked until `requeueUnacked`. */
  detach(member: GroupMember): void {
    this.counters.consumers.delete(member);
    this.#newcomers?.delete(member);
    this.#lastAttempts?.forget(member);
    this.#members.remove(member);
    member.groupDeliveries?.removeBlocked(this);
    if (
      !this.hasConnectedMembers &&
      this.#context.tracking.fromSeq !== null &&
      this.#group.declared !== null
    ) {
      this.#lowersAt = null;
      this.#context.busy(this);
    }
    // A retired queue may have no member left that could get its messages.
    if (!this.hasConnectedMembers) this.#context.hasOps(this);
  }

  /**
   * Removes a session that has unsubscribed. It keeps its unacked messages and has to acknowledge them
   * (MQTT-3.10.4-3).
   */
  onMemberLeft(member: GroupMember): void {
    this.detach(member);
    // Messages set aside for another member may have waited for this one.
    this.#oversized.requeue();
    this.onMessageAdded();
  }

  requeueUnacked(
    deliveries: readonly RequeuedDelivery[],
    isLost: boolean,
    which: LostConsumer = 'only',
  ): void {
    this.#settlements.requeueUnacked(deliveries, isLost, which);
    this.#onReturning(deliveries.some(({ unacked }) => unacked.unstored !== null));
  }

  requeue(unacked: UnackedDelivery, why: string | null, annotations?: Uint8Array, fault?: Fault): void {
    this.#settlements.requeue(unacked, why, annotations, fault);
    this.#onReturning(unacked.unstored !== null);
  }

  /** Call this when a connected member may have capacity. */
  offer(member: GroupMember): void {
    const consumer = this.#members.all.get(member);
    if (consumer === undefined) return;
    if (this.isPassedOver(member)) return this.#context.busy(this);
    this.#selections.offer(member, consumer);
    member.groupDeliveries?.removeBlocked(this);
    if (this.#newcomers?.has(member) === true) this.#shareGroupsWith(member, consumer);
    this.#oversized.offer(member, consumer);
    this.#context.busy(this);
  }

  settle(unacked: UnackedDelivery): void {
    this.#settlements.settle(unacked);
    if (unacked.stage === 'leaving' && unacked.unstored !== null) this.#direct?.onAcknowledged(unacked);
    // A local queue has removed the message, which may have freed its message group.
    if (unacked.source === this.#group.local) this.onMessageAdded();
    else this.#context.hasOps(this);
  }

  refuse(unacked: UnackedDelivery, why: string, annotations?: Uint8Array, kind?: RejectionKind): void {
    this.#settlements.refuse(unacked, why, annotations, kind);
    this.#onReturning(unacked.unstored !== null);
  }

  expire(unacked: UnackedDelivery): void {
    this.#settlements.expire(unacked);
    this.#onReturning(unacked.unstored !== null);
  }

  /**
   * Gives the next available message to the next member in turn, or drops or requeues one. Returns false if there is
   * no available message or no member has capacity.
   */
  dispatch(now: number): boolean {
    this.#dispatchedAt = now;
    const source = this.#group.source;
    if (this.#settlements.requeueNext() || this.#restoreWait(source) || source.stepWaits(now)) return true;
    if (this.#direct?.isReturning === true) return false;
    if ((this.#direct?.dueAt ?? Infinity) <= now) this.storeDirect();
    this.#lastAttempts?.resume(now, (member) => this.offer(member));
    if (this.#wakeIdle() || this.#selections.takeTurn(this.#dispatchTo)) return true;
    if ((this.#lowersAt ??= now + BOUNDS_KEPT_MS) <= now) {
      this.#lowersAt = Infinity;
      source.bounds?.lower();
      this.#context.hasOps(this);
    }
    const delayedTo = this.#isStopped() ? Infinity : source.delays.dueAt;
    const dueAt = Math.min(
      delayedTo,
      this.#lowersAt,
      source.backoff.dueAt,
      this.#lastAttempts?.dueAt ?? Infinity,
      this.#direct?.dueAt ?? Infinity,
    );
    if (dueAt < Infinity) this.#context.delayed(this, dueAt);
    return false;
  }

  /**
   * Gives a message that is not stored to the next member in turn. Returns false if it must be stored instead. `send`: null
   * if its sender never repeats it.
   */
  deliverDirect(message: Message, now: number, send: DirectSend | null): boolean {
    if (send !== null && this.#direct?.admits(send) === false) return false;
    const { plain, areAllPlain } = this.#selections;
    const { undelivered, waiting } = this.#group.source;
    const isInOrder =
      undelivered + this.#group.local.queue.length === 0 &&
      waiting === null &&
      !this.#settlements.isRequeuing &&
      this.#direct?.isReturning !== true &&
      this.#lastAttempts?.isIdle !== false;
    if (!isInOrder || !areAllPlain || this.#isStopped()) return false;
    this.#dispatchedAt = now;
    const next = this.#nextAssignment(plain, { message, qos: 1 }, null, false);
    if (next === null || !takesDirect(next.member)) return false;
    const unacked = new UnackedDelivery(
      { owner: this, member: next.member, delivery: next.delivery, isRedelivery: false, stage: 'direct' },
      this.#group.source,
    );
    (this.#direct ??= new DirectDeliveries()).add(unacked, send);
    this.#takeTurn(plain, next);
    this.#lend(unacked);
    this.counters.unstored += 1;
    this.#context.busy(this);
    return true;
  }

  /** Call this when `rememberSend` is applied. */
  onRemembered(text: string): void {
    this.#direct?.onRemembered(text);
  }

  /** The next `takeOps` stores the messages that were delivered directly, and their IDs. Returns false if there are none. */
  storeDirect(): boolean {
    const hasAny = this.#direct?.store() === true;
    if (hasAny) this.#context.hasOps(this);
    return hasAny;
  }

  /** Gives the member this message of the durable queue, out of turn. Returns false if it is not available. */
  reclaim(member: GroupMember, number: number, now: number): boolean {
    const consumer = this.#members.all.get(member);
    if (consumer === undefined) return false;
    const selection = this.#selections.of(consumer);
    const available = this.#group.stored?.pick(selection, number);
    if (!available) return false;
    this.#dispatchedAt = now;
    const assignment = { member, delivery: this.#deliveryFor(member, available.queued) };
    this.#takeTurn(selection, assignment);
    this.#assign(available, assignment);
    return true;
  }

  /** Returns true if the member has capacity and the last `dispatch` has found nothing more for it. */
  hasNothingFor(member: GroupMember): boolean {
    const consumer = this.#members.all.get(member);
    if (consumer === undefined || this.isPassedOver(member) || this.#lastAttempts?.holdsUp(member) === true)
      return true;
    if (this.#isAtPrefetchMax(member)) return true;
    const { candidates, search } = this.#selections.of(consumer);
    return (
      search === 'exhausted' &&
      this.#selections.idleReader?.search !== 'paused' &&
      this.#direct?.isReturning !== true &&
      candidates.has(member)
    );
  }

  /** Returns true if the member could take a message now. */
  hasCapacity(member: GroupMember): boolean {
    const { qos } = this.#group.subscriptionOf(member);
    return member.consumer?.hasCapacity(qos) === true && !this.#isAtPrefetchMax(member);
  }

  #isAtPrefetchMax(member: GroupMember): boolean {
    const count = this.#prefetched?.of(member) ?? 0;
    return count > 0 && count >= (this.#group.policy.prefetchMax || Infinity);
  }

  /** See `ConnectedMembers`. */
  isPassedOver(member: GroupMember): boolean {
    return this.#members.isPassedOver(member);
  }

  /** See `DispatchQueue.isHoldingFor`. */
  isHoldingFor(member: GroupMember, consumer: Consumer): boolean {
    return this.#group.stored?.isHoldingFor(this.#selections.of(consumer), member) === true;
  }

  /** See `OversizedMessages.firstBytes`. */
  get oversizedBytes(): number {
    return this.#oversized.firstBytes;
  }

  /** The limit at which later messages wait too; null if none is reached. */
  get limitReached(): Readonly<{ name: keyof DispatchLimits | 'memory'; count: number }> | null {
    const { limits, holding, backoff } = this.#group.source;
    if (this.#group.source.hasTooManyWaiting(this.#context.failedMax))
      return backoff.count >= this.#context.failedMax
        ? { name: 'memory', count: backoff.count }
        : { name: 'waiting', count: limits.waiting };
    if ([...holding].some(({ isAtLimit }) => isAtLimit)) return { name: 'held', count: limits.held };
    return this.#oversized.size >= limits.oversized ? { name: 'oversized', count: limits.oversized } : null;
  }

  /** Drops these expired messages of the durable queue, unless a member has them. */
  dropExpired(numbers: readonly number[]): void {
    for (const number of numbers) this.#dropExpired(this.#group.source, number);
    this.#context.busy(this);
  }

  /** Returns the operations to propose. */
  takeOps(now: number): readonly Op[] {
    const { opId: group } = this.#group;
    if (group === null) return [];
    const { bounds } = this.#group.source;
    const ops = this.#direct?.takeOps(group) ?? [];
    if (bounds?.hasOp === true) ops.unshift(bounds.takeOp());
    for (const [{ clientId }, numbers] of this.#transfers)
      ops.push({ type: 'hand', group, clientId, numbers });
    if (this.#transfers.size > 0) this.#transfers = new Map();
    this.#settlements.takeOps(group, Math.max(now, this.#dispatchedAt), ops);
    // `onMigrated` relies on the local queue's messages being committed first.
    if (this.#direct?.isStoring === true) return ops;
    if (!this.#group.isRetired)
      this.#migration.takeOps(group, this.#selections.plain, this.#dispatchedAt, ops);
    else if (!this.hasConnectedMembers) ops.push({ type: 'endShared', group });
    return ops;
  }

  onBoundsCommitted(): void {
    if (this.#group.source.bounds?.hasOp === true) this.#context.hasOps(this);
    this.onMessageAdded();
  }

  /** Call this when the group has a new message. */
  onMessageAdded(): void {
    const mayResume = this.#lastAttempts?.isIdle === false || this.#group.source.waiting !== null;
    if (this.#selections.mayHaveCandidates || mayResume) this.#context.busy(this);
  }

  /**
   * Gives a message with QoS 0 to the next connected member that is reading. If there is none, the message is
   * dropped.
   */
  dispatchTransient(message: Message): void {
    for (const [member, consumer] of this.#members.all) {
      const delivery = deliveryOf({ message, qos: 0 }, this.#group.subscriptionOf(member));
      if (!takesTransient(consumer) || !consumer.fits(delivery)) continue;
      this.#members.all.delete(member);
      this.#members.all.set(member, consumer);
      member.sendTransient(delivery);
      return this.#context.ready(member);
    }
    if (this.#members.all.size === 0 || temporaryNameIn(message.address) !== null) return;
    const isRead = [...this.#members.all.values()].every(takesTransient);
    this.#context.clientDrops.count(isRead ? 'tooLarge' : 'backlog', 1);
  }

  /** Sends a message that had to be settled first. `queued`: null if the message was already gone. */
  settled(unacked: UnackedDelivery | null, queued: QueuedMessage | null): void {
    if (unacked === null) return;
    const isTaken = unacked.stage === 'taking';
    // An operator may remove a message that is being moved to a session.
    unacked.endPending();
    if (isTaken && queued !== null) this.#deliverSettled(unacked.member, unacked.delivery);
  }

  /** Call this when the durable queue has got the oldest message that is being moved there. */
  onMigrated(): void {
    if (!this.#migration.isMoving && this.#direct?.onStored() === true) {
      this.counters.unstored -= 1;
      this.#context.busy(this);
    } else if (this.#migration.onCommitted()) this.#context.hasOps(this);
  }

  /** Call this when the durable queue starts to take new messages. */
  onDurableQueueStarted(): void {
    this.#oversized.requeue();
  }

  /** Call this when the durable queue has ended. Messages that were being moved there are requeued. */
  onDurableQueueEnded(source: DispatchQueue<UnackedDelivery>): void {
    this.#oversized.requeue();
    this.#migration.requeue();
    this.#resetSource(source);
  }

  /** Forgets all unacked deliveries. Called when this server stops being active. */
  reset(): void {
    assert(!this.hasConnectedMembers, 'no client is connected to a server that is no longer active');
    if (this.#group.stored !== null) this.#resetSource(this.#group.stored);
  }

  readonly #dispatchTo = (selection: Selection): boolean => {
    const { candidates } = selection;
    selection.search = 'open';
    if (candidates.size === 0 && this.#canWaitUnread) return false;
    // A browser also shows the messages that were delivered directly before it came.
    if (selection.isBrowser ? this.#direct?.isStoring === true : this.#isStopped()) {
      if (!selection.isBrowser) selection.search = 'exhausted';
      return false;
    }
    for (let available = this.#peek(selection); available !== null; available = this.#peek(selection)) {
      const { source, cursor, queued } = available;
      if (queued.message.bytes >= READ_STEP_BYTES)
        this.#context.count(queued.message.bytes / READ_STEP_BYTES);
      if (queued.message.hasExpired(this.#dispatchedAt) && !this.#settlements.isDeadLetterQueue) {
        if (this.#settlements.size >= EXPIRED_MAX) return false;
        cursor.shift(queued.number);
        this.#dropExpired(source, queued.number);
        return true;
      }
      if (!selection.isBrowser && source.waiting?.holds(queued.number, queued.message.groupId) === true) {
        cursor.shift(queued.number);
        return true;
      }
      if (!selection.isBrowser && candidates.size > 0 && !this.#isWithinBounds(available)) return false;
      const owner = cursor.ownerOf(queued.message);
      const assignment = this.#nextAssignment(selection, queued, owner, source.isSuspect(queued.number));
      if (assignment !== null) {
        cursor.shift(queued.number);
        this.#takeTurn(selection, assignment);
        this.#assign(available, assignment);
        return true;
      }
      if (candidates.size === 0) return false;
      // The cursor now holds the message back for its owner.
      if (owner !== null && !selection.hasCandidate(owner)) continue;
      // The message is too long for its owner, so its group moves.
      if (owner !== null && cursor.freeGroupOf(queued.message)) continue;
      if (selection.isBrowser) cursor.shift(queued.number);
      else if (!this.#oversized.add(available)) break;
    }
    this.#onNothingAvailable(selection);
    return false;
  };

  /** Reads one message for the idle selections. Returns false if there is none. */
  #wakeIdle(): boolean {
    const reader = this.#selections.idleReader;
    if (reader === null) return false;
    reader.search = 'open';
    const available = this.#peek(reader);
    if (available === null) {
      this.#onNothingAvailable(reader);
      return false;
    }
    const { source, cursor, queued } = available;
    this.#context.count(queued.message.bytes / READ_STEP_BYTES);
    this.#selections.wakeFor(cachedFieldsOf(queued.message, source.index?.headers));
    cursor.shift(queued.number);
    return true;
  }

  #onReturning(isUnstored: boolean): void {
    if (isUnstored) this.storeDirect();
    this.#context.busy(this);
  }

  #isWithinBounds({ source, queued }: AvailableMessage<UnackedDelivery>): boolean {
    const isWithin =
      source.bounds?.admit(
        queued.number,
        queued.message.priority,
        source.queue.length - source.undelivered,
      ) !== false;
    const hasOp = source.bounds?.hasOp === true;
    if (hasOp) this.#context.hasOps(this);
    // A backlog would soon reach the bound.
    if (!isWithin || (hasOp && source.undelivered > 1)) this.#context.isCommitAwaited = true;
    return isWithin;
  }

  /** The bounds of an empty queue are committed with its next message at the latest, which then need not wait for them. */
  #prepareBounds(): void {
    const { bounds, queue } = this.#group.source;
    this.#lowersAt = Infinity;
    if (queue.length === 0) bounds?.admit(queue.next, DEFAULT_PRIORITY, 0);
    if (bounds?.hasOp === true) this.#context.hasOps(this);
  }

  /** True if only browsers get messages: the queue is paused, or none may pass those that wait for their redelivery. */
  #isStopped(): boolean {
    const terms = this.#group.declared?.terms;
    const { waiting } = this.#group.source;
    if (terms?.isPaused === true || waiting === null) return terms?.isPaused === true;
    return (
      this.#group.policy.keepOrder ||
      (waiting.retries.size > 0 && this.#members.all.size <= 1) ||
      this.#group.source.hasTooManyWaiting(this.#context.failedMax)
    );
  }

  #restoreWait(source: DispatchQueue<UnackedDelivery>): boolean {
    const bytes = source.restoreWait(this.#dispatchedAt, this.#group);
    if (bytes !== null) this.#context.count(bytes / READ_STEP_BYTES);
    return bytes !== null;
  }

  /** True if no body needs to be read until a member has capacity. The expiry sweep checks declared queues. */
  get #canWaitUnread(): boolean {
    const { declared, source } = this.#group;
    return declared !== null && source.delays.dueAt > this.#dispatchedAt;
  }

  /** Waits for the member's first capacity, because one that never reads would hold up its groups. */
  #shareGroupsWith(member: GroupMember, consumer: Consumer): void {
    const { qos } = this.#group.subscriptionOf(member);
    if (!consumer.hasCapacity(qos)) return member.groupDeliveries?.addBlocked(this, qos);
    this.#newcomers?.delete(member);
    this.#group.source.addNewcomer(this.#selections.of(consumer), member, this.#context.sharesUntil);
  }

  #onNothingAvailable(selection: CursorReader): void {
    if (selection.search === 'open') selection.search = 'exhausted';
    const needsBudget = selection === this.#selections.plain && selection.budget.skipsLeft <= 0;
    if (selection.search === 'paused' || needsBudget) this.#context.paused(this);
  }

  #dropExpired(source: DispatchQueue<UnackedDelivery>, number: number): void {
    if (!source.markLeaving(number)) return;
    this.#settlements.removeExpired(source, number);
    this.#context.hasOps(this);
  }

  /** Forgets the messages dispatched from the durable queue, and the operations to propose for it. */
  #resetSource(source: DispatchQueue<UnackedDelivery>): void {
    for (const unacked of source.allUnacked()) unacked.endPending();
    source.reset();
    this.#selections.onReset();
    this.#direct?.end();
    this.#direct = null;
    this.#oversized.clear();
    this.#settlements.clear();
    this.#transfers = new Map();
    this.#migration.clear();
  }

  /**
   * Returns the next member in turn that can take the message, and what it gets; null if none can take it now. Members
   * without capacity are skipped until they have capacity again. `owner`: no other member may take it.
   */
  #nextAssignment(
    { candidates }: Selection,
    queued: Pick<QueuedMessage, 'message' | 'qos'>,
    owner: object | null,
    isSuspect: boolean,
  ): Assignment | null {
    for (const member of candidates) {
      if (owner !== null && member !== owner) continue;
      const consumer = required(
        this.#members.all.get(member),
        'the connection of a member that may have capacity',
      );
      const { qos } = this.#group.subscriptionOf(member);
      if (!consumer.hasCapacity(qos)) {
        candidates.delete(member);
        member.groupDeliveries?.addBlocked(this, qos);
        continue;
      }
      if (this.#isAtPrefetchMax(member)) {
        candidates.delete(member);
        continue;
      }
      const delivery = this.#deliveryFor(member, queued);
      if (!consumer.fits(delivery)) continue;
      if (consumer.memory?.admits(delivery.message) === false) {
        candidates.delete(member);
        member.groupDeliveries?.addBlocked(this, qos);
        continue;
      }
      if (isSuspect) this.#lastAttempts ??= new LastAttempts();
      if (this.#lastAttempts?.admit(member, isSuspect, this.#dispatchedAt) !== false)
        return { member, delivery };
      candidates.delete(member);
    }
    return null;
  }

  /** The member gets the message, so it comes last for the next one. */
  #takeTurn({ candidates }: Selection, { member, delivery }: Assignment): void {
    if (candidates.size > 1 && candidates.delete(member)) candidates.add(member);
    member.groupDeliveries?.rotate(this);
    member.consumer?.memory?.assigned(delivery.message);
  }

  #lend(unacked: UnackedDelivery): void {
    const { member, isRedelivery } = unacked;
    unacked.counters = this.counters.consumers.get(member);
    unacked.counters?.onAssigned(true, isRedelivery, this.#dispatchedAt);
    member.groupDeliveries?.assign(unacked);
    if (
      member.consumer?.obeysPrefetchMax === true &&
      this.#group.declared !== null &&
      this.#group.policy.prefetchMax > 0
    )
      (this.#prefetched ??= new PrefetchCounts((one) => this.offer(one))).add(unacked);
    this.#context.ready(member);
  }

  #assign(available: AvailableMessage<UnackedDelivery>, { member, delivery: plain }: Assignment): void {
    const { source, queued, history } = available;
    const { number } = queued;
    const delivery = history === null ? plain : { history, ...plain };
    const isRedelivery = history !== null && history.count > 0;
    const { qos } = delivery;
    if (member.consumer?.isBrowser === true) {
      member.pendingQos0.push(delivery);
      return this.#context.ready(member);
    }
    source.bounds?.onDelivered(queued);
    if (qos === 1) {
      const unacked = new UnackedDelivery(
        { owner: this, member, delivery, isRedelivery, stage: 'lent' },
        source,
        number,
      );
      source.markUnacked(unacked, available);
      return this.#lend(unacked);
    }
    this.counters.consumers.get(member)?.onAssigned(false, isRedelivery, this.#dispatchedAt);
    if (source === this.#group.local) {
      source.remove(number);
      return this.#deliverSettled(member, delivery);
    }
    const stage = qos === 2 && member.isDurable ? 'handing' : 'taking';
    const unacked = new UnackedDelivery(
      { owner: this, member, delivery, isRedelivery, stage },
      source,
      number,
    );
    source.markUnacked(unacked, available);
    if (member.groupDeliveries !== null) member.groupDeliveries.pending += 1;
    this.#context.hasOps(this);
    if (stage === 'taking') this.#settlements.remove(source, number);
    else {
      const numbers = this.#transfers.get(member);
      if (numbers === undefined) this.#transfers.set(member, [number]);
      else numbers.push(number);
    }
  }

  /**
   * Delivers a message that is in no queue of the group any more: with QoS 0, or with QoS 2 to a session that
   * is not durable.
   */
  #deliverSettled(member: GroupMember, delivery: Delivery): void {
    const { message, qos } = delivery;
    if (member.consumer === null) {
      // It was never sent, so another member may get it.
      return this.#group.requeueUnsent(message);
    }
    if (qos === 0) member.pendingQos0.push(delivery);
    else member.queue.add(message, { ...delivery, qos });
    this.#context.ready(member);
  }

  /** Returns the selection's next message. Those of a retired queue come first. */
  #peek(selection: CursorReader): AvailableMessage<UnackedDelivery> | null {
    const { stored, isRetired, local } = this.#group;
    const { skipsLeft } = selection.budget;
    const available =
      stored?.peek(selection, this.#dispatchedAt) ??
      (stored === null || isRetired ? local.peek(selection, this.#dispatchedAt) : null);
    const skipped = skipsLeft - selection.budget.skipsLeft;
    if (skipped > 0) this.#context.count(skipped * SKIP_STEPS);
    return available;
  }

  /**
   * A dead letter is delivered without its expiry, and with QoS 1 at most, so that it stays in its queue until the
   * reader has acknowledged it.
   */
  #deliveryFor(member: GroupMember, queued: Pick<QueuedMessage, 'message' | 'qos'>): Delivery {
    const subscription = this.#group.subscriptionOf(member);
    if (!this.#settlements.isDeadLetterQueue) return deliveryOf(queued, subscription);
    const { opId, content } = queued.message;
    return deliveryOf({ message: new Message(opId, { ...content, expiresAt: null }), qos: 1 }, subscription);
  }
}
