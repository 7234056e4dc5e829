/**
 * A queue: messages whose readers compete, with its policy and its dispatcher. README.md has the model.
 *
 * Its messages are `stored` on both servers, or `local` to the active one. A declared queue stores them. For a shared
 * subscription, `SharedSubscription` decides. Operations move local messages to the stored ones.
 *
 * In `apply`, only state that is not replicated may depend on which clients are connected. Source: PROTOCOL.md §1 (state),
 * §2 Ack.
 */
import { assert, NO_LIMIT, QUEUE_DEFAULTS, required } from '../../../base/index.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import type { StoredQueue } from '../checkpoint/keys.ts';
import type { FailedMessage } from '../operations/dead-letters.ts';
import { QUEUE_PREFIX, type DeclaredQueue } from '../operations/declared-queue.ts';
import { deliveryOf, type QueuedQos } from '../operations/delivery.ts';
import { Message, NO_OP_ID, type OpId } from '../operations/message.ts';
import type { DirectSend } from '../operations/submission.ts';
import type { Op } from '../operations/op.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import { subscriptionKey, type SharedFilter, type Subscription } from '../operations/subscription.ts';
import type { Backlog, QueueKind } from './backlog.ts';
import { DIRECT_BYTES_MAX } from './direct-deliveries.ts';
import { DispatchQueue } from './dispatch-queue.ts';
import type { DispatchedQueue, Source } from './dispatched-queue.ts';
import type { DispatcherContext } from './dispatcher-context.ts';
import { Dispatcher } from './dispatcher.ts';
import { DurableQueue } from './durable-queue.ts';
import { hasFailedTooOften } from './failure-reports.ts';
import type { IdIndexes } from './id-index.ts';
import { isTooFarBehind, type LocalQueues } from './local-queues.ts';
import { MessageFilter } from './message-filter.ts';
import type { MessageQueue } from './message-queue.ts';
import { dropReason, isFullFor, makeSpace, type Limits } from './overflow.ts';
import type { PolicySource, QueuePolicy } from './queue-policy.ts';
import { QueueRecord, type StoredGroup } from './queue-record.ts';
import { MemberDeliveries, type GroupMember, type UnackedDelivery } from './unacked-deliveries.ts';

/** So many local messages without a journal entry may wait before they are copied. */
const VIEWS_MAX = 32;

/** Where a new message goes. `transient`: to a member that is reading, or nowhere. */
export type Intake = 'stored' | 'local' | 'transient';

const FIRST_INTAKE = { declared: 'stored', topic: 'local', shared: 'transient' } as const;

const UNBOUNDED: QueueBounds = { ...NO_LIMIT, whenFull: 'refuse' };

export interface QueueContext extends DispatcherContext {
  readonly checkpoints: CheckpointTracker;
  readonly idIndexes: IdIndexes;
  readonly locals: LocalQueues;
  policyOf: PolicySource;
  /** Called when the queue begins to store messages under this op ID, and when that ends. */
  onStoreStarted(queue: Queue, opId: OpId): void;
  onStoreEnded(queue: Queue, opId: OpId): void;
}

export class Queue implements Backlog, DispatchedQueue {
  readonly kind: QueueKind;
  readonly name: string;
  /** How its members subscribe to it. The filter of a declared queue is its address. */
  readonly names: SharedFilter;
  readonly dispatcher: Dispatcher;
  /** Null if the queue gets all messages of its topics. */
  filter: MessageFilter | null = null;
  /** Set by the members for which it keeps local messages. */
  localBounds = UNBOUNDED;
  readonly #context: QueueContext;
  readonly #members = new Map<GroupMember, Subscription>();
  #intake: Intake;
  #record: QueueRecord | null = null;
  #local: Source;
  /** Lower-numbered local messages have released their journal entries. */
  #compactThrough = 0;

  constructor(kind: QueueKind, names: SharedFilter, context: QueueContext) {
    this.kind = kind;
    this.name = kind === 'declared' ? names.filter.slice(QUEUE_PREFIX.length) : subscriptionKey(names);
    this.names = names;
    this.#intake = FIRST_INTAKE[kind];
    this.#context = context;
    this.#local = this.#emptyLocal();
    this.dispatcher = new Dispatcher(this, context);
  }

  get declared(): DeclaredQueue | null {
    return this.#record?.declared ?? null;
  }

  /** Settings are for queues and JMS subscriptions, so no pattern reaches a shared subscription of MQTT. */
  get policy(): QueuePolicy {
    return this.kind === 'shared' ? QUEUE_DEFAULTS : this.#context.policyOf(this.declared);
  }

  /** Null unless it is durable. */
  get record(): QueueRecord | null {
    return this.#record;
  }

  get isDurable(): boolean {
    return this.#record !== null;
  }

  get opId(): OpId | null {
    return this.#record?.opId ?? null;
  }

  get stored(): Source | null {
    return this.#record?.source ?? null;
  }

  get local(): Source {
    return this.#local;
  }

  get source(): Source {
    return this.#record?.source ?? this.#local;
  }

  get messages(): MessageQueue {
    return this.#record?.queue ?? this.#local.queue;
  }

  get bounds(): QueueBounds {
    return this.#record?.bounds ?? this.localBounds;
  }

  /** True if it is a dead-letter queue. */
  get hasDeadLetters(): boolean {
    return this.source.hasDeadLetters;
  }

  /** Includes those that are not connected. */
  get members(): ReadonlyMap<GroupMember, Subscription> {
    return this.#members;
  }

  get hasConsumer(): boolean {
    return this.dispatcher.hasConnectedMembers;
  }

  get expectsMembers(): boolean {
    return this.declared !== null || this.#members.size > this.dispatcher.counters.consumers.size;
  }

  get isRetired(): boolean {
    return this.#record !== null && this.#intake !== 'stored';
  }

  /** True if it refuses new messages while it is full. */
  get mayRefuse(): boolean {
    return this.#accepting()?.bounds.whenFull === 'refuse';
  }

  subscriptionOf(member: GroupMember): Subscription {
    return required(this.#members.get(member), 'the subscription of a member');
  }

  /** Returns null if no member has this message. */
  deliveryOf(number: number): UnackedDelivery | null {
    return this.source.unackedOf(number);
  }

  isKept(number: number): boolean {
    return this.source.isLocked(number);
  }

  removalOf(numbers: readonly number[]): readonly Op[] {
    return this.#record === null ? [] : [{ type: 'settleShared', group: this.#record.opId, numbers }];
  }

  /** Keeps a message from the members, for the caller to remove. Returns false if one has it. */
  withdraw(number: number): boolean {
    return this.source.markLeaving(number);
  }

  /** Returns true if it was not a member before. */
  join(member: GroupMember, subscription: Subscription): boolean {
    const isNew = !this.#members.has(member);
    this.#members.set(member, subscription);
    (member.groupDeliveries ??= new MemberDeliveries()).owners.add(this.dispatcher);
    if (member.consumer !== null) this.dispatcher.attach(member, member.consumer);
    return isNew;
  }

  leave(member: GroupMember): void {
    assert(this.#members.delete(member), 'only a member leaves a queue');
    member.groupDeliveries?.owners.delete(this.dispatcher);
    this.dispatcher.onMemberLeft(member);
    if (this.#isAbandoned) this.#local.queue.end();
  }

  /** Starts a declared queue, or changes its settings. */
  declare(declared: DeclaredQueue, opId: OpId): void {
    this.filter = filterOf(declared);
    if (this.#record === null) return this.store({ declared, failures: new Map() }, opId);
    this.#record.declare(declared);
    this.dispatcher.onMessageAdded();
  }

  /** Begins to store messages. `next`: the first number. */
  store(stored: StoredGroup | StoredQueue, opId: OpId, next = 0): void {
    const messages = new DurableQueue(opId, this.#context.checkpoints);
    if (next > 0) messages.skip(next);
    this.#open(stored, messages, false);
    if ('declared' in stored || this.hasConsumer) this.source.begin();
  }

  restore(stored: StoredGroup | StoredQueue, messages: DurableQueue): void {
    const isNeeded = this.#intake === 'stored' || messages.length > 0;
    assert(isNeeded, `the stored queue of ${this.name} is needed`);
    if ('declared' in stored) this.filter = filterOf(stored.declared);
    this.#open(stored, messages, true);
  }

  /** Stored messages are retired unless it is `stored`. They are dispatched first, and their store ends with the last. */
  setIntake(intake: Intake): void {
    this.#intake = intake;
    if (intake === 'stored') this.dispatcher.onDurableQueueStarted();
    if (this.#record !== null) this.#context.busy(this.dispatcher);
    this.#endIfDrained();
  }

  /** Removes a declared queue with its messages. */
  end(): void {
    this.#endStore();
    this.#local.queue.end();
  }

  /**
   * Replaces the messages of a declared queue by an empty store with this op ID, and returns how many it had. The numbers
   * continue, so that an operation which finds the queue by its name can't hit a later message.
   */
  applyPurge(opId: OpId): number {
    const previous = required(this.#record, 'the queue that is purged');
    const declared = required(previous.declared, 'the settings of the queue that is purged');
    const { length, next } = previous.queue;
    const messages = length + this.#local.queue.length;
    this.dispatcher.onDurableQueueEnded(previous.source);
    previous.end();
    this.#local.queue.end();
    // First, because a queue without a store and without members would be removed.
    this.store({ declared, failures: new Map() }, opId, next);
    this.#context.onStoreEnded(this, previous.opId);
    return messages;
  }

  /**
   * Handles messages that a reader could not process. Returns those that no reader may get any more, which have
   * left the queue. Called when the operation is committed.
   */
  applyFail(numbers: readonly number[], isFinal: boolean): FailedMessage[] {
    return this.#removeFailed(numbers, true, (record, number) => isFinal || record.recordFailure(number));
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
    return this.#removeFailed(numbers, isCounted, (record, number) => {
      if (isCounted || annotations !== undefined)
        record.failures.add(
          number,
          isCounted ? 1 : 0,
          annotations,
          delayMs === undefined ? undefined : at + delayMs,
        );
      if (record.source.hasDeadLetters) return false;
      return isFinal || (isCounted && hasFailedTooOften(declared, record.failuresOf(number)));
    });
  }

  /** Decides whether to refuse a message, using only state that both servers have. */
  refuses(message: Message): boolean {
    return this.mayRefuse && message.qos !== 0 && isFullFor(this.messages, this.bounds, message);
  }

  /** Queues or passes on a message for one of the members. `annotations`: those of a new dead letter. */
  route(message: Message, annotations: Uint8Array | null = null, limits: Limits = 'keep'): void {
    const { declared } = this;
    // Consumers of a topic get even messages with QoS 0 from the queue.
    const qos = declared?.settings.qos ?? (this.kind === 'topic' ? 1 : message.qos);
    if (qos === 0 || this.#intake === 'transient') return this.dispatcher.dispatchTransient(message);
    // The other server never gets a message without an op ID.
    if (declared !== null && message.opId === NO_OP_ID) return;
    // Such messages keep the buffers of sockets in memory, and no checkpoint follows them.
    if (message.opId === NO_OP_ID && this.#local.queue.next - this.#compactThrough >= VIEWS_MAX)
      this.compact();
    const record = this.#accepting();
    if (record !== null) this.#addStored(record, message, qos, annotations, limits);
    else if (isTooFarBehind(this.#local.queue, this.localBounds, message)) this.overflow();
    else this.#local.add(message, qos);
    this.dispatcher.onMessageAdded();
  }

  #addStored(
    record: QueueRecord,
    message: Message,
    qos: QueuedQos,
    annotations: Uint8Array | null,
    limits: Limits,
  ): void {
    const { declared, source, queue, bounds } = record;
    if (limits === 'overfill' && bounds.whenFull === 'refuse') return record.add(message, qos, annotations);
    // A message with QoS 0 has no publisher that could be told of a refusal.
    if (declared !== null && bounds.whenFull !== 'dropOldest' && isFullFor(queue, bounds, message)) {
      queue.onOverflow(message, false);
      return this.countDropped(message, 1);
    }
    const locks = source.locked > 0 && declared?.terms?.keepsPrepared === true ? source : undefined;
    const { hasSpace, dropped } = makeSpace(message, { queue, bounds, from: 0, locks }, (number) =>
      // A member that only waits for the removal gets the message. Otherwise it would get none while the queue overflows.
      this.dispatcher.settled(source.unackedOf(number), source.remove(number)),
    );
    if (dropped > 0) this.countDropped(message, dropped);
    if (hasSpace) record.add(message, qos, annotations);
    else queue.onOverflow(message, false);
  }

  /** Drops the local messages, and has their readers disconnected. Does nothing if they will be stored. */
  overflow(): void {
    if (this.#accepting() !== null) return;
    const source = this.#local;
    this.#context.clientDrops.count('slow', source.queue.length);
    for (const { number } of source.queue.since(0)) discard(source, number);
    for (const [member, { qos }] of this.#members) {
      if (qos === 0 && this.kind !== 'topic') continue;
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
      !this.hasDeadLetters &&
      !isFullFor(this.messages, declared.settings.bounds, message) &&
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
   * Requeues a message that was taken out for a member but couldn't be delivered. A durable queue stores it
   * later.
   */
  requeueUnsent(message: Message): void {
    if (this.#isAbandoned) return;
    this.#local.add(message, message.qos === 2 ? 2 : 1);
    this.#context.busy(this.dispatcher);
  }

  /** Removes settled messages. Called when the operation is committed. */
  applySettle(numbers: readonly number[]): void {
    const { source } = required(this.#record, 'the queue that is settled');
    for (const number of numbers) {
      const unacked = source.unackedOf(number);
      this.dispatcher.settled(unacked, source.remove(number));
    }
    // Expired messages behind these were waiting for this commit.
    this.dispatcher.onMessageAdded();
    if (this.isRetired) this.#context.busy(this.dispatcher);
    this.#endIfDrained();
  }

  /** Frees the messages of an XA branch that is rolled back. Called when the operation is committed. */
  applyUnlock(numbers: readonly number[]): void {
    const { source } = required(this.#record, 'the queue whose messages are unlocked');
    for (const number of numbers) source.unlock(number);
    this.#context.busy(this.dispatcher);
  }

  /**
   * Moves messages to a member's durable session. Called when the operation is committed. `session`: null if
   * there is none of that name. Returns false if the session is no longer a member.
   */
  applyHand(session: GroupMember | null, numbers: readonly number[]): boolean {
    const { source } = required(this.#record, 'the queue that is handed from');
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
   * Stores a message, even in a retired queue. Called when the operation is committed. The
   * message ignores the queue's bounds, because it was accepted earlier.
   */
  applyBring(message: Message): void {
    required(this.#record, 'the queue that is brought to').add(message, message.qos === 2 ? 2 : 1);
    this.dispatcher.onMigrated();
    this.dispatcher.onMessageAdded();
  }

  /**
   * Ends a retired queue, because no client is left for its messages. Returns false if the queue is not
   * retired.
   */
  applyEnd(): boolean {
    const { isRetired } = this;
    if (isRetired) this.#endStore();
    return isRetired;
  }

  /** Drops the local messages. Called when this server stops being active. */
  reset(): void {
    this.#local.queue.end();
    this.#local = this.#emptyLocal();
    this.#compactThrough = 0;
    this.dispatcher.reset();
  }

  /** Makes all local messages release the buffers that they came in. */
  compact(): void {
    const { queue } = this.#local;
    if (queue.next === this.#compactThrough) return;
    Message.compactTogether(queue.since(this.#compactThrough));
    this.#compactThrough = queue.next;
  }

  /** Null if new messages are not stored. */
  #accepting(): QueueRecord | null {
    return this.#intake === 'stored' ? this.#record : null;
  }

  /** True if nobody can ever read its local messages. */
  get #isAbandoned(): boolean {
    return this.#members.size === 0 && this.declared === null;
  }

  /** Calls `isLast` for each of these messages that is in the queue. Removes and returns those for which it is true. */
  #removeFailed(
    numbers: readonly number[],
    isCounted: boolean,
    isLast: (record: QueueRecord, number: number) => boolean,
  ): FailedMessage[] {
    const record = required(this.#record, 'the queue whose messages have failed');
    const deadLetters: FailedMessage[] = [];
    for (const number of numbers) {
      const queued = record.queue.get(number);
      if (queued === null) continue;
      const isExhausted =
        isCounted &&
        this.declared !== null &&
        hasFailedTooOften(this.declared, record.failuresOf(number) + 1);
      if (!isLast(record, number)) continue;
      const [{ message }, annotations] = [queued, record.annotationsOf(number)];
      deadLetters.push({ message, annotations, isExhausted, place: { queue: record.opId, number } });
      discard(record.source, number);
    }
    this.dispatcher.onMessageAdded();
    return deadLetters;
  }

  #emptyLocal(): Source {
    return new DispatchQueue(
      this.#context.locals.create(() => this.overflow()),
      this.kind === 'topic',
    );
  }

  #open(stored: StoredGroup | StoredQueue, messages: DurableQueue, wasStored: boolean): void {
    const { checkpoints, idIndexes, tracking } = this.#context;
    messages.owner = this;
    this.#record = new QueueRecord(stored, messages, { checkpoints, idIndexes, tracking, wasStored });
    this.#context.onStoreStarted(this, messages.opId);
  }

  #endIfDrained(): void {
    if (this.isRetired && this.messages.length === 0) this.#endStore();
  }

  #endStore(): void {
    const record = required(this.#record, 'the queue that ends');
    this.#record = null;
    if (record.declared === null) this.#context.clientDrops.count('ended', record.queue.length);
    this.dispatcher.onDurableQueueEnded(record.source);
    record.end();
    this.#context.busy(this.dispatcher);
    this.#context.onStoreEnded(this, record.opId);
  }
}

/** Removes a message, even if a member has it. */
function discard(source: Source, number: number): void {
  source.unackedOf(number)?.endPending();
  source.remove(number);
}

const filterOf = ({ terms }: DeclaredQueue): MessageFilter | null =>
  MessageFilter.of(
    terms?.selector ?? null,
    terms?.isSelectorRevised === true ? 'revised' : 'subscription',
    terms?.isNoLocal === true ? (terms.owner?.container ?? null) : null,
  );
