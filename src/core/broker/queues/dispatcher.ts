/**
 * Dispatches the messages of a queue to its members, on the active server, where they are connected. It decides what happens next,
 * and its parts do it: see README.md. On the standby no member is connected, so it does nothing there. Source: MQTT 5.0 §4.8.2.
 */
import { assert } from '../../../base/index.ts';
import { deliveryOf, type QueuedMessage } from '../operations/delivery.ts';
import type { Message } from '../operations/message.ts';
import type { DirectSend } from '../operations/submission.ts';
import type { Op } from '../operations/op.ts';
import { temporaryNameIn } from '../operations/temporary-address.ts';
import type { NoteKind } from '../operations/trail-notes.ts';
import { BoundsKeeper } from './bounds-keeper.ts';
import { ConnectedMembers } from './connected-members.ts';
import type { Consumer } from './consumer-capacity.ts';
import { DirectDeliveries, takesDirect } from './direct-deliveries.ts';
import type { DispatchLimits } from './dispatch-limits.ts';
import type { DispatchedQueue, Source } from './dispatched-queue.ts';
import type { DispatcherContext, ScheduledDispatcher } from './dispatcher-context.ts';
import { Assigner } from './assigner.ts';
import { LocalMigration } from './local-migration.ts';
import { MemberTurns } from './member-turns.ts';
import { OversizedMessages } from './oversized-messages.ts';
import { ConsumerCounters, QueueCounters } from './queue-counters.ts';
import { QueueScan } from './queue-scan.ts';
import { hasReadyLimits } from './ready-limits.ts';
import type { Selection } from './selection.ts';
import { Selections, SKIPS_MAX } from './selections.ts';
import { Settlements } from './settlements.ts';
import {
  type Fault,
  type LostConsumer,
  UnackedDelivery,
  type RejectionKind,
  type RequeuedDelivery,
  type GroupMember,
} from './unacked-deliveries.ts';

const takesTransient = (consumer: Consumer): boolean =>
  consumer.takesTransient?.() ?? consumer.hasCapacity(0);

export class Dispatcher implements ScheduledDispatcher {
  readonly counters = new QueueCounters();
  readonly #queue: DispatchedQueue;
  readonly #context: DispatcherContext;
  readonly #members: ConnectedMembers;
  /** Those that have connected soon after a takeover, and have had no capacity yet. */
  #newcomers: Set<GroupMember> | null = null;
  readonly #selections: Selections;
  readonly #settlements: Settlements;
  readonly #oversized: OversizedMessages;
  readonly #turns: MemberTurns;
  readonly #assigner: Assigner;
  readonly #bounds: BoundsKeeper;
  readonly #scan: QueueScan;
  /** Null until a message was delivered directly. */
  #direct: DirectDeliveries | null = null;
  /** The pair time at which messages were last dispatched. */
  #dispatchedAt = 0;
  readonly #migration: LocalMigration;

  constructor(queue: DispatchedQueue, context: DispatcherContext) {
    this.#queue = queue;
    this.#context = context;
    const selections = (this.#selections = new Selections(queue, context));
    const members = (this.#members = new ConnectedMembers({
      selections,
      sources: () => [queue.stored ?? undefined, queue.local],
      onActivated: (member) => this.offer(member),
      onGroupsFreed: () => this.onMessageAdded(),
    }));
    const settlements = (this.#settlements = new Settlements(queue, context));
    const turns = (this.#turns = new MemberTurns(this, queue, members));
    const bounds = (this.#bounds = new BoundsKeeper(this, queue, context));
    const oversized = (this.#oversized = new OversizedMessages({
      queue,
      members,
      turns,
      settlements,
      context,
    }));
    const assigner = (this.#assigner = new Assigner({
      owner: this,
      queue,
      context,
      turns,
      settlements,
      counters: this.counters,
    }));
    this.#scan = new QueueScan({
      owner: this,
      queue,
      context,
      turns,
      settlements,
      members,
      selections,
      assigner,
      bounds,
      oversized,
    });
    this.#migration = new LocalMigration(queue);
  }

  /** True if members are connected to this server. */
  get hasConnectedMembers(): boolean {
    return this.#members.all.size > 0;
  }

  /** Leaves out browsers, and members that only ask for single messages. */
  get consumerCount(): number {
    let count = 0;
    for (const { isBrowser, isPolling } of this.#members.all.values())
      if (isBrowser !== true && isPolling !== true) count += 1;
    return count;
  }

  /** True if one of them has asked to be the only one. */
  get hasSoleConsumer(): boolean {
    return [...this.#members.all.values()].some(({ isSole }) => isSole === true);
  }

  get undelivered(): number {
    const { undelivered, backoff } = this.#queue.source;
    return this.#scan.isStopped ? 0 : Math.max(undelivered - backoff.count - backoff.heldBack, 0);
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
    if (this.#queue.declared?.terms?.owner !== undefined && member.onReady === undefined) return;
    const { counters } = this;
    if (!counters.consumers.has(member))
      counters.consumers.set(member, new ConsumerCounters(counters, this.#context.acknowledgementTimes));
    if (this.#dispatchedAt < this.#context.sharesUntil) (this.#newcomers ??= new Set()).add(member);
    this.#queue.stored?.begin();
    if (consumer.isBrowser !== true) this.#bounds.prepare();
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
    this.#turns.lastAttempts?.forget(member);
    this.#members.remove(member);
    member.groupDeliveries?.removeBlocked(this);
    if (this.hasConnectedMembers) return;
    this.#bounds.onLastConsumerLeft();
    // A retired queue may have no member left that could get its messages.
    this.#context.hasOps(this);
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

  note(kind: NoteKind, unacked: UnackedDelivery, why?: string): void {
    this.#settlements.note(kind, unacked, why);
  }

  settle(unacked: UnackedDelivery): void {
    this.#settlements.settle(unacked);
    if (unacked.stage === 'leaving' && unacked.unstored !== null) this.#direct?.onAcknowledged(unacked);
    // A local queue has removed the message, which may have freed its message group.
    if (unacked.source === this.#queue.local) this.onMessageAdded();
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
    const source = this.#queue.source;
    if (this.#settlements.requeueNext() || this.#scan.restoreWait(now) || source.stepWaits(now)) return true;
    if (this.#direct?.isReturning === true) return false;
    if ((this.#direct?.dueAt ?? Infinity) <= now) this.storeDirect();
    this.#turns.lastAttempts?.resume(now, (member) => this.offer(member));
    if (this.#scan.wakeIdle(now) || this.#selections.takeTurn(this.#serve)) return true;
    const lowersAt = this.#bounds.lowerIfDue(now);
    const delayedTo = this.#scan.isStopped ? Infinity : source.delays.dueAt;
    const dueAt = Math.min(
      delayedTo,
      lowersAt,
      this.#scan.limitReady(now),
      source.backoff.dueAt,
      this.#turns.lastAttempts?.dueAt ?? Infinity,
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
    const { undelivered, waiting } = this.#queue.source;
    const isInOrder =
      undelivered + this.#queue.local.queue.length === 0 &&
      waiting === null &&
      !this.#settlements.isRequeuing &&
      this.#direct?.isReturning !== true &&
      this.#turns.lastAttempts?.isIdle !== false;
    if (!isInOrder || !areAllPlain || this.#scan.isStopped) return false;
    this.#dispatchedAt = now;
    const next = this.#turns.next(plain, { message, qos: 1 }, null, false, now);
    if (next === null || !takesDirect(next.member)) return false;
    const unacked = new UnackedDelivery(
      { owner: this, member: next.member, delivery: next.delivery, isRedelivery: false, stage: 'direct' },
      this.#queue.source,
    );
    (this.#direct ??= new DirectDeliveries()).add(unacked, send);
    this.#turns.take(plain, next);
    this.#assigner.lend(unacked, now);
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
    const available = this.#queue.stored?.pick(selection, number);
    if (!available) return false;
    this.#dispatchedAt = now;
    const assignment = { member, delivery: this.#turns.deliveryFor(member, available.queued) };
    this.#turns.take(selection, assignment);
    this.#assigner.assign(available, assignment, now);
    return true;
  }

  /** Returns true if the member has capacity and the last `dispatch` has found nothing more for it. */
  hasNothingFor(member: GroupMember): boolean {
    const consumer = this.#members.all.get(member);
    if (consumer === undefined || this.isPassedOver(member) || this.#turns.isHeldUp(member)) return true;
    const { candidates, search } = this.#selections.of(consumer);
    return (
      search === 'exhausted' &&
      this.#selections.idleReader?.search !== 'paused' &&
      this.#direct?.isReturning !== true &&
      candidates.has(member)
    );
  }

  /** See `MemberTurns`. */
  hasCapacity(member: GroupMember): boolean {
    return this.#turns.hasCapacity(member);
  }

  /** See `ConnectedMembers`. */
  isPassedOver(member: GroupMember): boolean {
    return this.#members.isPassedOver(member);
  }

  /** See `DispatchQueue.isHoldingFor`. */
  isHoldingFor(member: GroupMember, consumer: Consumer): boolean {
    return this.#queue.stored?.isHoldingFor(this.#selections.of(consumer), member) === true;
  }

  /** See `OversizedMessages.firstBytes`. */
  get oversizedBytes(): number {
    return this.#oversized.firstBytes;
  }

  /** The limit at which later messages wait too; null if none is reached. */
  get limitReached(): Readonly<{ name: keyof DispatchLimits | 'memory'; count: number }> | null {
    const { limits, holding, backoff } = this.#queue.source;
    if (this.#queue.source.hasTooManyWaiting(this.#context.failedMax))
      return backoff.count >= this.#context.failedMax
        ? { name: 'memory', count: backoff.count }
        : { name: 'waiting', count: limits.waiting };
    if ([...holding].some(({ isAtLimit }) => isAtLimit)) return { name: 'held', count: limits.held };
    return this.#oversized.size >= limits.oversized ? { name: 'oversized', count: limits.oversized } : null;
  }

  /** Drops these expired messages of the durable queue, unless a member has them. */
  dropExpired(numbers: readonly number[]): void {
    for (const number of numbers) this.#scan.dropExpired(this.#queue.source, number);
    this.#context.busy(this);
  }

  /** Returns the operations to propose. */
  takeOps(now: number): readonly Op[] {
    const { opId: group } = this.#queue;
    if (group === null) return [];
    const { bounds } = this.#queue.source;
    const ops = this.#direct?.takeOps(group) ?? [];
    if (bounds?.hasOp === true) ops.unshift(bounds.takeOp());
    this.#assigner.takeOps(group, ops);
    this.#settlements.takeOps(group, Math.max(now, this.#dispatchedAt), ops);
    // `onMigrated` relies on the local queue's messages being committed first.
    if (this.#direct?.isStoring === true) return ops;
    if (!this.#queue.isRetired)
      this.#migration.takeOps(group, this.#selections.plain, this.#dispatchedAt, ops);
    else if (!this.hasConnectedMembers) ops.push({ type: 'endShared', group });
    return ops;
  }

  onBoundsCommitted(): void {
    this.#bounds.isAwaited = false;
    if (this.#queue.source.bounds?.hasOp === true) this.#context.hasOps(this);
    this.onMessageAdded();
  }

  /** Call this when the queue has a new message. */
  onMessageAdded(): void {
    const mayResume = this.#turns.lastAttempts?.isIdle === false || this.#queue.source.waiting !== null;
    if (
      this.#selections.mayHaveCandidates ||
      mayResume ||
      (this.#context.limitsReady && hasReadyLimits(this.#queue.declared?.terms))
    )
      this.#context.busy(this);
  }

  /**
   * Gives a message with QoS 0 to the next connected member that is reading. If there is none, the message is
   * dropped.
   */
  dispatchTransient(message: Message): void {
    for (const [member, consumer] of this.#members.all) {
      const delivery = deliveryOf({ message, qos: 0 }, this.#queue.subscriptionOf(member));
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

  /** See `Assigner.settled`. */
  settled(unacked: UnackedDelivery | null, queued: QueuedMessage | null): void {
    this.#assigner.settled(unacked, queued);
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
  onDurableQueueEnded(source: Source): void {
    this.#oversized.requeue();
    this.#migration.requeue();
    this.#resetSource(source);
  }

  /** Forgets all unacked deliveries. Called when this server stops being active. */
  reset(): void {
    assert(!this.hasConnectedMembers, 'no client is connected to a server that is no longer active');
    if (this.#queue.stored !== null) this.#resetSource(this.#queue.stored);
  }

  readonly #serve = (selection: Selection): boolean =>
    this.#scan.serve(selection, this.#dispatchedAt, this.#direct?.isStoring === true);

  #onReturning(isUnstored: boolean): void {
    if (isUnstored) this.storeDirect();
    this.#context.busy(this);
  }

  /** Waits for the member's first capacity, because one that never reads would hold up its groups. */
  #shareGroupsWith(member: GroupMember, consumer: Consumer): void {
    const { qos } = this.#queue.subscriptionOf(member);
    if (!consumer.hasCapacity(qos)) return member.groupDeliveries?.addBlocked(this, qos);
    this.#newcomers?.delete(member);
    this.#queue.source.addNewcomer(this.#selections.of(consumer), member, this.#context.sharesUntil);
  }

  /** Forgets the messages dispatched from the durable queue, and the operations to propose for it. */
  #resetSource(source: Source): void {
    for (const unacked of source.allUnacked()) unacked.endPending();
    source.reset();
    this.#selections.onReset();
    this.#bounds.isAwaited = false;
    this.#direct?.end();
    this.#direct = null;
    this.#oversized.clear();
    this.#settlements.clear();
    this.#assigner.clear();
    this.#migration.clear();
  }
}
