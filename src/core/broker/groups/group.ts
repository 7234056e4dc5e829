/**
 * A group: the members of one shared subscription, `$share/<group>/<filter>`, and the messages that wait for one of
 * them. The active server decides which member gets a message: see `dispatcher.ts`. A declared queue is a group that
 * exists without members: those that subscribe to its address. Consumers of a topic that have no session read
 * a group too, whose queue is always local.
 *
 * While a durable session is a member with QoS 1 or 2, the queue is part of the replicated state, and both servers
 * fill it. Otherwise the queue is `local`: only the active server knows it, as it does the members. When the first
 * such member joins, operations move the available messages of the local queue to the durable one.
 *
 * When the last such member leaves, the durable queue is retired. New messages then go to the local queue,
 * and connected members get the messages of the retired queue first. The retired queue ends when it is empty,
 * when no member is connected any more, or when another server takes over. If such a member joins before
 * that, the queue takes new messages again.
 *
 * In `apply`, only state that is not replicated may depend on which clients are connected. Source: MQTT 5.0
 * §4.8.2; PROTOCOL.md §1 (state), §2 Ack.
 */
import { assert, required } from '../../../base/index.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import type { StoredQueue } from '../checkpoint/keys.ts';
import type { FailedMessage } from '../operations/dead-letters.ts';
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import { deliveryOf, type QueuedQos } from '../operations/delivery.ts';
import { Message, NO_OP_ID, type OpId } from '../operations/message.ts';
import type { DirectSend } from '../operations/submission.ts';
import type { Op } from '../operations/op.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import { subscriptionKey, type SharedFilter, type Subscription } from '../operations/subscription.ts';
import { DIRECT_BYTES_MAX } from '../queues/direct-deliveries.ts';
import { Dispatcher, type DispatcherContext, type DispatchableGroup } from '../queues/dispatcher.ts';
import { DurableQueue } from '../queues/durable-queue.ts';
import type { IdIndexes } from '../queues/id-index.ts';
import { hasFailedTooOften } from '../queues/failure-reports.ts';
import { isTooFarBehind, type LocalQueues } from '../queues/local-queues.ts';
import { dropReason, isFullFor, makeSpace, type Limits } from '../queues/overflow.ts';
import type { PolicySource, QueuePolicy } from '../queues/queue-policy.ts';
import { DispatchQueue } from '../queues/dispatch-queue.ts';
import { MemberDeliveries, type UnackedDelivery, type GroupMember } from '../queues/unacked-deliveries.ts';
import type { Session } from '../sessions/session.ts';
import { DurableGroup, type StoredGroup } from './durable-group.ts';
import { MessageFilter } from './message-filter.ts';

/** So many messages without a journal entry may wait in the local queue before they are copied. */
const VIEWS_MAX = 32;

/** The dependencies of a group. */
export interface GroupContext extends DispatcherContext {
  readonly checkpoints: CheckpointTracker;
  readonly idIndexes: IdIndexes;
  readonly locals: LocalQueues;
  policyOf: PolicySource;
  /** Called when the group's durable queue begins. */
  onQueueStarted(group: Group, opId: OpId): void;
  onQueueEnded(group: Group, opId: OpId): void;
}

/** What the consumers of a topic ask of their group. */
export type TopicConsumers = Readonly<{ filter: MessageFilter | null; bounds: QueueBounds }>;

export class Group implements DispatchableGroup {
  readonly names: SharedFilter;
  /** Null if the group gets all messages of its topics. */
  filter: MessageFilter | null;
  /** True if its members are consumers of a topic. They get even messages with QoS 0 from the queue. */
  readonly #isForConsumers: boolean;
  readonly dispatcher: Dispatcher;
  readonly #context: GroupContext;
  readonly #members = new Map<GroupMember, Subscription>();
  /** Number of members with QoS 1 or 2. */
  readonly #reliableMembers = { durable: 0, local: 0 };
  #durable: DurableGroup | null = null;
  #local: DispatchQueue<UnackedDelivery>;
  #localBounds: QueueBounds | null;
  /** Lower-numbered messages of the local queue have released their journal entries. */
  #compactThrough = 0;

  constructor(names: SharedFilter, context: GroupContext, consumers: TopicConsumers | null = null) {
    this.names = names;
    this.filter = consumers?.filter ?? null;
    this.#isForConsumers = consumers !== null;
    this.#localBounds = consumers?.bounds ?? null;
    this.#context = context;
    this.#local = this.#emptyLocal();
    this.dispatcher = new Dispatcher(this, context);
  }

  /** Includes members that are not connected. A declared queue always expects more. */
  get memberCount(): number {
    return this.declared === null ? this.#members.size : Infinity;
  }

  /** Null if this is a shared subscription. */
  get declared(): DeclaredQueue | null {
    return this.#durable?.declared ?? null;
  }

  get policy(): QueuePolicy {
    return this.#context.policyOf(this.declared);
  }

  /** The members that are subscribed, with their subscriptions. */
  get members(): Iterable<readonly [GroupMember, Subscription]> {
    return this.#members;
  }

  get durable(): DurableGroup | null {
    return this.#durable;
  }

  get local(): DispatchQueue<UnackedDelivery> {
    return this.#local;
  }

  /** True if the durable queue takes no new messages, because no durable session needs it any more. */
  get isRetired(): boolean {
    return this.#durable !== null && this.#reliableMembers.durable === 0 && this.declared === null;
  }

  has(member: GroupMember): boolean {
    return this.#members.has(member);
  }

  /** The subscription of a member. */
  subscriptionOf(member: GroupMember): Subscription {
    return required(this.#members.get(member), `the subscription of a member of ${this.#text()}`);
  }

  /**
   * Returns true if the session was not a member before. `opId`: the operation's ID, used as the op ID of a queue
   * that begins with it; null: begin no queue, because a stored one will be restored.
   */
  join(session: GroupMember, subscription: Subscription, opId: OpId | null): boolean {
    const previous = this.#members.get(session);
    this.#members.set(session, subscription);
    (session.groupDeliveries ??= new MemberDeliveries()).owners.add(this.dispatcher);
    this.#count(session, previous, -1);
    this.#count(session, subscription, 1);
    if (subscription.qos > 0) this.#setBounds(session);
    if (this.#reliableMembers.durable > 0 && opId !== null && session.bounds)
      this.#begin(opId, session.bounds);
    this.#retire();
    if (session.consumer !== null) this.dispatcher.attach(session, session.consumer);
    return previous === undefined;
  }

  leave(session: GroupMember): void {
    const previous = this.subscriptionOf(session);
    this.#members.delete(session);
    session.groupDeliveries?.owners.delete(this.dispatcher);
    this.dispatcher.onMemberLeft(session);
    this.#count(session, previous, -1);
    this.#retire();
    // A declared queue moves what it has there to its durable queue.
    if (this.memberCount === 0) this.#local.queue.end();
  }

  /** Adopts the bounds of a member that has returned. */
  adoptBounds(session: Session): void {
    if (this.subscriptionOf(session).qos > 0) this.#setBounds(session);
  }

  /** Makes the queue exist without members, or changes its settings. */
  declare(declared: DeclaredQueue, opId: OpId): void {
    const { checkpoints } = this.#context;
    this.filter = filterOf(declared);
    if (this.#durable === null)
      return this.#start({ declared, failures: new Map() }, new DurableQueue(opId, checkpoints));
    this.#durable.declare(declared);
    this.dispatcher.onMessageAdded();
  }

  /** Removes a declared queue with its messages. */
  endQueue(): void {
    this.#end();
    this.#local.queue.end();
  }

  /**
   * Replaces a declared queue by an empty one with this op ID, and returns how many messages it had. The numbers
   * continue, so that an operation which finds the queue by its name can't hit a later message.
   */
  applyPurge(opId: OpId): number {
    const previous = required(this.#durable, 'the queue that is purged');
    const declared = required(previous.declared, 'the settings of the queue that is purged');
    const messages = previous.queue.length + this.#local.queue.length;
    const queue = new DurableQueue(opId, this.#context.checkpoints);
    queue.skip(previous.queue.next);
    this.dispatcher.onDurableQueueEnded(previous.source);
    previous.end();
    this.#local.queue.end();
    // First, because a group without a queue and without members would be removed.
    this.#start({ declared, failures: new Map() }, queue);
    this.#context.onQueueEnded(this, previous.opId);
    return messages;
  }

  /**
   * Handles messages that a reader could not process. Returns those that no reader may get any more, which have
   * left the queue. Called when the operation is committed.
   */
  applyFail(numbers: readonly number[], isFinal: boolean): FailedMessage[] {
    return this.#removeFailed(numbers, true, (durable, number) => isFinal || durable.recordFailure(number));
  }

  /** The same for the operation `requeue`. */
  applyRequeue({
    numbers,
    isCounted,
    isFinal,
    annotations,
    at,
    delayMs,
  }: Extract<Op, { type: 'requeue' }>): FailedMessage[] {
    const declared = required(this.declared, 'the settings of the queue whose messages have failed');
    return this.#removeFailed(numbers, isCounted, (durable, number) => {
      if (isCounted || annotations !== undefined)
        durable.failures.add(
          number,
          isCounted ? 1 : 0,
          annotations,
          delayMs === undefined ? undefined : at + delayMs,
        );
      if (durable.source.hasDeadLetters) return false;
      return isFinal || (isCounted && hasFailedTooOften(declared, durable.failuresOf(number)));
    });
  }

  restoreDurable(stored: StoredGroup | StoredQueue, queue: DurableQueue): void {
    const isNeeded = 'declared' in stored || this.#reliableMembers.durable > 0 || queue.length > 0;
    assert(isNeeded, `the stored queue of ${this.#text()} is needed`);
    if ('declared' in stored) this.filter = filterOf(stored.declared);
    this.#durable = new DurableGroup(stored, queue, {
      checkpoints: this.#context.checkpoints,
      idIndexes: this.#context.idIndexes,
      tracking: this.#context.tracking,
      wasStored: true,
    });
    this.#context.onQueueStarted(this, queue.opId);
  }

  /** The replicated queue, if it refuses new messages while it is full; otherwise null. */
  get refusingQueue(): DurableGroup | null {
    const durable = this.#acceptingQueue();
    return durable?.bounds.whenFull === 'refuse' ? durable : null;
  }

  /** Decides whether to refuse a message, using only state that both servers have. */
  refuses(message: Message): boolean {
    const durable = this.refusingQueue;
    return durable !== null && message.qos !== 0 && isFullFor(durable.queue, durable.bounds, message);
  }

  /** Queues or passes on a message for one of the members. `annotations`: those of a new dead letter. */
  route(message: Message, annotations: Uint8Array | null = null, limits: Limits = 'keep'): void {
    const { declared } = this;
    const qos = declared?.settings.qos ?? (this.#isForConsumers ? 1 : message.qos);
    const isWanted =
      declared !== null ||
      this.#isForConsumers ||
      this.#reliableMembers.durable + this.#reliableMembers.local > 0;
    if (qos === 0 || !isWanted) return this.dispatcher.dispatchTransient(message);
    // The other server never gets a message without an op ID.
    if (declared !== null && message.opId === NO_OP_ID) return;
    // Such messages keep the buffers of sockets in memory, and no checkpoint follows them.
    if (message.opId === NO_OP_ID && this.#local.queue.next - this.#compactThrough >= VIEWS_MAX)
      this.compact();
    const durable = this.#acceptingQueue();
    if (durable !== null) this.#addDurable(durable, message, qos, annotations, limits);
    else if (isTooFarBehind(this.#local.queue, required(this.#localBounds, 'local bounds'), message))
      this.overflow();
    else this.#local.add(message, qos);
    this.dispatcher.onMessageAdded();
  }

  #addDurable(
    durable: DurableGroup,
    message: Message,
    qos: QueuedQos,
    annotations: Uint8Array | null,
    limits: Limits,
  ): void {
    const { declared, source, queue, bounds } = durable;
    if (limits === 'overfill' && bounds.whenFull === 'refuse') return durable.add(message, qos, annotations);
    // A message with QoS 0 has no publisher that could be told of a refusal.
    if (declared !== null && bounds.whenFull !== 'dropOldest' && isFullFor(queue, bounds, message))
      return this.countDropped(message, 1);
    const locks = source.locked > 0 && declared?.terms?.keepsPrepared === true ? source : undefined;
    const { hasSpace, dropped } = makeSpace(message, { queue, bounds, from: 0, locks }, (number) =>
      // A member that only waits for the removal gets the message. Otherwise it would get none while the queue overflows.
      this.dispatcher.settled(source.unackedOf(number), source.remove(number)),
    );
    if (dropped > 0) this.countDropped(message, dropped);
    if (hasSpace) durable.add(message, qos, annotations);
  }

  /** Empties the local queue, and has its readers disconnected. Does nothing if the durable queue will get its messages. */
  overflow(): void {
    if (this.#acceptingQueue() !== null) return;
    const source = this.#local;
    this.#context.clientDrops.count('slow', source.queue.length);
    for (const { number } of source.queue.since(0)) discard(source, number);
    for (const [member, { qos }] of this.#members) {
      if (qos === 0 && !this.#isForConsumers) continue;
      member.hasOverflowed = true;
      this.#context.ready(member);
    }
  }

  /** See `Dispatcher.deliverDirect`. */
  deliverDirect(message: Message, now: number, send: DirectSend | null): boolean {
    const { declared } = this;
    return (
      declared !== null &&
      this.policy.directDelivery &&
      message.bytes <= DIRECT_BYTES_MAX &&
      message.groupId === null &&
      message.deliverAt === null &&
      !message.hasExpired(now) &&
      this.#durable?.source.hasDeadLetters === false &&
      !isFullFor(this.#durable.queue, declared.settings.bounds, message) &&
      this.dispatcher.deliverDirect(message, now, send)
    );
  }

  /** Counts messages that were dropped when this one arrived at the full queue. */
  countDropped(message: Message, count: number): void {
    const { declared } = this;
    if (declared === null) this.#context.clientDrops.count('full', count);
    else this.#context.drops.count(declared.name, dropReason(declared.settings.bounds, message), count);
  }

  /**
   * Requeues a message that was taken out for a member but couldn't be delivered. If there is a durable queue, the
   * message is moved there later.
   */
  requeueUnsent(message: Message): void {
    this.#local.add(message, message.qos === 2 ? 2 : 1);
    this.#context.busy(this.dispatcher);
  }

  /** Removes settled messages. Called when the operation is committed. */
  applySettle(numbers: readonly number[]): void {
    const { source } = required(this.#durable, 'the queue that is settled');
    for (const number of numbers) {
      const unacked = source.unackedOf(number);
      this.dispatcher.settled(unacked, source.remove(number));
    }
    // Expired messages behind these were waiting for this commit.
    this.dispatcher.onMessageAdded();
    this.#retire();
  }

  /** Frees the messages of an XA branch that is rolled back. Called when the operation is committed. */
  applyUnlock(numbers: readonly number[]): void {
    const { source } = required(this.#durable, 'the queue whose messages are unlocked');
    for (const number of numbers) source.unlock(number);
    this.#context.busy(this.dispatcher);
  }

  /**
   * Moves messages to a member's durable session. Called when the operation is committed. `session`: null if
   * there is none of that name. Returns false if the session is no longer a member.
   */
  applyHand(session: Session | null, numbers: readonly number[]): boolean {
    const { source } = required(this.#durable, 'the queue that is handed from');
    const subscription = session === null ? undefined : this.#members.get(session);
    for (const number of numbers) {
      const queued = source.queue.get(number);
      const unacked = source.unackedOf(number);
      unacked?.endPending();
      if (queued === null) continue;
      const delivery = subscription && deliveryOf(queued, subscription);
      if (session !== null && delivery !== undefined && delivery.qos !== 0) {
        session.queue.add(queued.message, { ...delivery, qos: delivery.qos });
        source.remove(number);
        this.#context.ready(session);
      } else if (unacked !== null) source.requeue([{ number, isRedelivery: false }]);
    }
    this.#context.busy(this.dispatcher);
    return subscription !== undefined;
  }

  /**
   * Adds a message to the durable queue, even a retired one. Called when the operation is committed. The
   * message ignores the queue's bounds, because it was accepted earlier.
   */
  applyBring(message: Message): void {
    required(this.#durable, 'the queue that is brought to').add(message, message.qos === 2 ? 2 : 1);
    this.dispatcher.onMigrated();
    this.dispatcher.onMessageAdded();
  }

  /**
   * Ends a retired queue, because no client is left for its messages. Returns false if the queue is not
   * retired.
   */
  applyEnd(): boolean {
    const { isRetired } = this;
    if (isRetired) this.#end();
    return isRetired;
  }

  /** Drops the local queue. Called when this server stops being active. */
  reset(): void {
    this.#local.queue.end();
    this.#local = this.#emptyLocal();
    this.#compactThrough = 0;
    this.dispatcher.reset();
  }

  /** Makes all messages of the local queue release the buffers that they came in. */
  compact(): void {
    const { queue } = this.#local;
    if (queue.next === this.#compactThrough) return;
    Message.compactTogether(queue.since(this.#compactThrough));
    this.#compactThrough = queue.next;
  }

  /** The durable queue; null if it takes no new messages. */
  #acceptingQueue(): DurableGroup | null {
    return this.isRetired ? null : this.#durable;
  }

  #text(): string {
    return subscriptionKey(this.names);
  }

  /** Calls `isLast` for each of these messages that is in the queue. Removes and returns those for which it is true. */
  #removeFailed(
    numbers: readonly number[],
    isCounted: boolean,
    isLast: (durable: DurableGroup, number: number) => boolean,
  ): FailedMessage[] {
    const durable = required(this.#durable, 'the queue whose messages have failed');
    const deadLetters: FailedMessage[] = [];
    for (const number of numbers) {
      const queued = durable.queue.get(number);
      if (queued === null) continue;
      const isExhausted =
        isCounted &&
        this.declared !== null &&
        hasFailedTooOften(this.declared, durable.failuresOf(number) + 1);
      if (!isLast(durable, number)) continue;
      deadLetters.push({ message: queued.message, annotations: durable.annotationsOf(number), isExhausted });
      discard(durable.source, number);
    }
    this.dispatcher.onMessageAdded();
    return deadLetters;
  }

  #emptyLocal(): DispatchQueue<UnackedDelivery> {
    return new DispatchQueue(
      this.#context.locals.create(() => this.overflow()),
      this.#isForConsumers,
    );
  }

  #count(session: GroupMember, subscription: Subscription | undefined, by: 1 | -1): void {
    if (subscription === undefined || subscription.qos === 0) return;
    this.#reliableMembers[session.isDurable ? 'durable' : 'local'] += by;
  }

  /**
   * Adopts the bounds of the member that joined or returned last, so they follow the servers' options.
   */
  #setBounds({ isDurable, bounds }: GroupMember): void {
    if (bounds === undefined) return;
    if (!isDurable) this.#localBounds = bounds;
    else if (this.#durable !== null) this.#durable.bounds = bounds;
  }

  /** Starts the durable queue, or makes a retired one take new messages again. */
  #begin(opId: OpId, bounds: QueueBounds): void {
    this.dispatcher.onDurableQueueStarted();
    this.#context.busy(this.dispatcher);
    if (this.#durable !== null) return;
    const { filter } = this.names;
    const group = required(this.names.group, 'the name of a group');
    this.#start({ group, filter, bounds }, new DurableQueue(opId, this.#context.checkpoints));
  }

  #start(stored: StoredGroup | StoredQueue, queue: DurableQueue): void {
    this.#durable = new DurableGroup(stored, queue, {
      checkpoints: this.#context.checkpoints,
      idIndexes: this.#context.idIndexes,
      tracking: this.#context.tracking,
      wasStored: false,
    });
    if ('declared' in stored || this.dispatcher.hasConnectedMembers) this.#durable.source.begin();
    this.#context.onQueueStarted(this, queue.opId);
  }

  /** If no durable session needs the queue any more: ends it when it is empty, or else has its messages dispatched. */
  #retire(): void {
    if (!this.isRetired) return;
    if (this.#durable?.queue.length === 0) this.#end();
    else this.#context.busy(this.dispatcher);
  }

  #end(): void {
    const durable = required(this.#durable, 'the queue that ends');
    this.#durable = null;
    if (durable.declared === null) this.#context.clientDrops.count('ended', durable.queue.length);
    this.dispatcher.onDurableQueueEnded(durable.source);
    durable.end();
    this.#context.busy(this.dispatcher);
    this.#context.onQueueEnded(this, durable.opId);
  }
}

/** Removes a message, even if a member has it. */
function discard(source: DispatchQueue<UnackedDelivery>, number: number): void {
  source.unackedOf(number)?.endPending();
  source.remove(number);
}

const filterOf = ({ terms }: DeclaredQueue): MessageFilter | null =>
  MessageFilter.of(
    terms?.selector ?? null,
    terms?.isSelectorRevised === true ? 'revised' : 'subscription',
    terms?.isNoLocal === true ? (terms.owner?.container ?? null) : null,
  );
