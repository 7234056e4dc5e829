/**
 * All shared subscriptions, and the declared queues that clients read. On the active server, also tracks those that
 * may have messages to dispatch. Groups are in the same tree of filters as sessions. Source: MQTT 5.0 §4.8.2.
 */
import { QUEUE_BYTES } from '../checkpoint/state-bytes.ts';
import { required } from '../../../base/index.ts';
import { opIdText, type StoredQueue } from '../checkpoint/keys.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { queueAddress, type DeclaredQueue, QUEUE_PREFIX } from '../operations/declared-queue.ts';
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import { subscriptionKey, type SharedFilter, type Subscription } from '../operations/subscription.ts';
import type { Consumer } from '../queues/consumer-capacity.ts';
import type { DeliveryTracking } from '../queues/delivery-bounds.ts';
import type { Dispatcher } from '../queues/dispatcher.ts';
import type { ClientDrops } from '../queues/client-drops.ts';
import type { DropCounter } from '../queues/drops.ts';
import type { DurableQueue } from '../queues/durable-queue.ts';
import { IdIndexes } from '../queues/id-index.ts';
import type { LocalQueues } from '../queues/local-queues.ts';
import { AcknowledgementTimes } from '../queues/queue-counters.ts';
import { SHARING_MS } from '../queues/message-groups.ts';
import { storedPolicy, type PolicySource, type QueuePolicy } from '../queues/queue-policy.ts';
import type { ReadyMembers } from '../queues/ready-members.ts';
import { SKIPS_MAX } from '../queues/selections.ts';
import { SuspendedSearches } from '../queues/suspended-searches.ts';
import type {
  DeliveryOwner,
  GroupMember,
  RequeuedDelivery,
  UnackedDelivery,
} from '../queues/unacked-deliveries.ts';
import { Session } from '../sessions/session.ts';
import type { FilterTree } from '../topics/filter-tree.ts';
import type { DurableGroup, StoredGroup } from './durable-group.ts';
import { Group, type GroupContext, type TopicConsumers } from './group.ts';
import type { GroupDispatch } from './group-dispatch.ts';

const NO_OPS: readonly Op[] = [];
const UNLIMITED = { isSpent: false };

/** An entry in the tree of filters: a session with its subscriptions, or a group. */
export type Subscriber = Session | Group;

export type GroupsDeps = Readonly<{
  checkpoints: CheckpointTracker;
  ready: ReadyMembers;
  tree: FilterTree<Subscriber, Subscription | null>;
  locals: LocalQueues;
  drops: DropCounter;
  clientDrops: ClientDrops;
}>;

export class Groups implements GroupDispatch {
  /** False until a group has a selector or no-local. */
  mayHaveFilters = false;
  readonly tracking: DeliveryTracking = { fromSeq: null };
  readonly idIndexes = new IdIndexes();
  readonly acknowledgementTimes = new AcknowledgementTimes();
  /** The work of dispatchers so far: see `Broker.work`. */
  steps = 0;
  readonly #tree: GroupsDeps['tree'];
  readonly #byName = new Map<string, Group>();
  /** Groups with a durable queue, keyed by the queue's op ID. */
  readonly #durable = new Map<string, Group>();
  readonly #context: GroupContext;
  /** Dispatchers that may have messages to dispatch. */
  readonly #busy = new Set<Dispatcher>();
  /** The rest of a round through them that `dispatch` has not finished. */
  #round: IterableIterator<Dispatcher> | null = null;
  /** Dispatchers that may have operations to propose. */
  readonly #withOps = new Set<Dispatcher>();
  /** Sessions that may now have capacity for the messages that owners are holding back. */
  readonly #withCapacity = new Set<GroupMember>();
  /** The dispatchers whose cursors must go on searching, with the one that has waited longest first. */
  readonly #paused = new Set<Dispatcher>();
  /** When each dispatcher with delayed messages is due, and the earliest of these times. */
  readonly #delayed = new Map<Dispatcher, number>();
  #dueAt = Infinity;
  /** See `awaitDrain`. */
  readonly #draining = new Map<GroupMember, () => boolean>();

  constructor({ checkpoints, ready, tree, locals, drops, clientDrops }: GroupsDeps) {
    this.#tree = tree;
    this.#context = {
      checkpoints,
      idIndexes: this.idIndexes,
      acknowledgementTimes: this.acknowledgementTimes,
      locals,
      drops,
      // `DeclaredQueues` counts the memory of the queues without a group name.
      onQueueStarted: (group, opId) => {
        this.#durable.set(opIdText(opId), group);
        if (group.names.group !== null) checkpoints.stateBytes.resize('subscriptions', QUEUE_BYTES);
      },
      onQueueEnded: (group, opId) => {
        if (group.names.group !== null) checkpoints.stateBytes.resize('subscriptions', -QUEUE_BYTES);
        this.#durable.delete(opIdText(opId));
        this.#removeIfUnused(group);
      },
      ready: (member) => ready.add(member),
      busy: (dispatcher) => {
        this.#busy.add(dispatcher);
        this.#withOps.add(dispatcher);
      },
      hasOps: (dispatcher) => void this.#withOps.add(dispatcher),
      count: (steps) => void (this.steps += steps),
      sharesUntil: 0,
      isCommitAwaited: false,
      failedMax: Infinity,
      tracking: this.tracking,
      policyOf: storedPolicy,
      search: { skipsLeft: SKIPS_MAX.shared },
      suspendedSearches: new SuspendedSearches(),
      paused: (dispatcher) => void this.#paused.add(dispatcher),
      delayed: (dispatcher, dueAt) => {
        this.#delayed.set(dispatcher, dueAt);
        this.#dueAt = Math.min(this.#dueAt, dueAt);
      },
      clientDrops,
    };
  }

  get isCommitAwaited(): boolean {
    return this.#context.isCommitAwaited;
  }

  set isCommitAwaited(isAwaited: boolean) {
    this.#context.isCommitAwaited = isAwaited;
  }

  /** The replicated parts of all groups. */
  *durable(): Iterable<DurableGroup> {
    for (const { durable } of this.#durable.values()) if (durable !== null) yield durable;
  }

  /** The groups that have a durable queue. They may start and end during the iteration. */
  withDurableQueue(): Iterable<Group> {
    return this.#durable.values();
  }

  /** The group whose durable queue began at this op ID; null if the queue has ended. */
  at(opId: OpId): Group | null {
    return this.#durable.get(opIdText(opId)) ?? null;
  }

  /** True if the subscription has one queue for all of its members. */
  isShared({ group, filter }: SharedFilter): boolean {
    return group !== null || (filter.startsWith(QUEUE_PREFIX) && this.#byName.has(filter));
  }

  /** The group of a shared subscription; null if there is none. */
  named(names: SharedFilter): Group | null {
    return this.#byName.get(subscriptionKey(names)) ?? null;
  }

  /** The declared queue of this name; null if there is none. */
  queue(name: string): Group | null {
    return this.#byName.get(queueAddress(name)) ?? null;
  }

  /**
   * Starts a declared queue, or changes its settings. Clients that have subscribed to its address share its messages
   * from now on.
   */
  declare(declared: DeclaredQueue, opId: OpId): void {
    const previous = this.queue(declared.name);
    const group = previous ?? this.#groupOf({ group: null, filter: queueAddress(declared.name) });
    for (const filter of previous?.declared?.settings.filters ?? []) this.#tree.delete(filter, group);
    group.declare(declared, opId);
    this.#subscribeFilters(group, declared);
  }

  restoreQueue(stored: StoredQueue, queue: DurableQueue): void {
    const { declared } = stored;
    const group = this.#groupOf({ group: null, filter: queueAddress(declared.name) });
    group.restoreDurable(stored, queue);
    this.#subscribeFilters(group, declared);
  }

  /** Removes a declared queue. Sessions keep ordinary subscriptions. Returns false if there is none. */
  endQueue(name: string): boolean {
    const group = this.queue(name);
    if (group === null) return false;
    const address = queueAddress(name);
    for (const filter of [address, ...(group.declared?.settings.filters ?? [])])
      this.#tree.delete(filter, group);
    const members = [...group.members];
    group.endQueue();
    for (const [member, subscription] of members) {
      group.leave(member);
      if (member instanceof Session) this.#tree.set(address, member, subscription);
    }
    this.#removeIfUnused(group);
    return true;
  }

  /** Returns true if the session was not a member before. `opId`: see `Group.join`. */
  join(session: Session, subscription: Subscription, opId: OpId | null): boolean {
    const group = this.#groupOf(subscription);
    if (group.memberCount === 0) this.#tree.set(group.names.filter, group, null);
    return group.join(session, subscription, opId);
  }

  /** Removes the session, which must be a member. */
  leave(session: Session, names: SharedFilter): void {
    const name = subscriptionKey(names);
    this.remove(session, required(this.#byName.get(name), `the group ${name}`));
  }

  remove(member: GroupMember, group: Group): void {
    group.leave(member);
    if (group.memberCount === 0) this.#tree.delete(group.names.filter, group);
    this.#removeIfUnused(group);
  }

  /** Starts a group for consumers of a topic. The first one must join immediately. */
  openLocal(names: SharedFilter, consumers: TopicConsumers): Group {
    const group = new Group(names, this.#context, consumers);
    this.mayHaveFilters ||= group.filter !== null;
    this.#byName.set(subscriptionKey(names), group);
    this.#tree.set(names.filter, group, null);
    return group;
  }

  /** Adopts the bounds of a durable session that was opened again. */
  adoptBounds(session: Session): void {
    if (session.groupDeliveries === null) return;
    for (const names of session.subscriptions.values())
      if (names.group !== null) this.#byName.get(subscriptionKey(names))?.adoptBounds(session);
  }

  restoreDurable(stored: StoredGroup, queue: DurableQueue): void {
    this.#groupOf(stored).restoreDurable(stored, queue);
  }

  /**
   * Called when a server has become active. The previous one may have sent any message in a declared queue. Retired
   * queues end, because all clients are disconnected and no member is left for their messages. `takeoverAt`: the pair
   * time (ms); null if no server was active before.
   */
  applyClaim(takeoverAt: number | null): void {
    if (takeoverAt !== null) this.#context.sharesUntil = takeoverAt + SHARING_MS;
    for (const group of this.#durable.values()) {
      group.dispatcher.counters.restart(group.durable?.queue.next ?? 0);
      if (group.declared === null) group.applyEnd();
      else if (group.durable !== null) {
        group.durable.source.onClaim();
        // Its waits for redelivery are restored even without a consumer, for the status.
        if (group.durable.failures.size + group.durable.source.locked > 0)
          this.#context.busy(group.dispatcher);
      }
    }
  }

  compact(): void {
    for (const group of this.#byName.values()) group.compact();
  }

  usePolicies(source: PolicySource): void {
    this.#context.policyOf = source;
  }

  limitFailed(failedMax: number): void {
    const isRaised = failedMax > this.#context.failedMax;
    this.#context.failedMax = failedMax;
    if (!isRaised) return;
    for (const { dispatcher, durable, local } of this.#byName.values())
      if ((durable?.source ?? local).waiting !== null) this.#context.busy(dispatcher);
  }

  /** Returns the policy that a queue will have if a client creates it. */
  policyOfNew(name: string): QueuePolicy {
    return this.#context.policyOf({ name });
  }

  consume(session: Session, consumer: Consumer): void {
    session.consumer = consumer;
    for (const owner of session.groupDeliveries?.owners ?? []) owner.attach(session, consumer);
  }

  /**
   * Ends the session's part in its groups, because its connection has ended. `isLost`: the client sent no
   * DISCONNECT, so a message may have made it fail. `isSilent`: it has timed out, which only its oldest message can have
   * caused.
   */
  detach(session: Session, isLost: boolean, isSilent: boolean): void {
    session.consumer = null;
    this.#withCapacity.delete(session);
    const { groupDeliveries } = session;
    if (groupDeliveries === null) return;
    for (const owner of groupDeliveries.owners) owner.detach(session);
    const oldest = isSilent || isLost ? groupDeliveries.oldest : null;
    const byOwner = new Map<DeliveryOwner, RequeuedDelivery[]>();
    for (const delivery of groupDeliveries.takeUnacked()) {
      const deliveries = byOwner.get(delivery.unacked.owner) ?? [];
      deliveries.push(delivery);
      byOwner.set(delivery.unacked.owner, deliveries);
    }
    for (const [owner, deliveries] of byOwner) {
      const isFirst = owner === oldest?.owner;
      const which = isSilent || byOwner.size === 1 ? 'only' : isFirst ? 'first' : 'later';
      owner.requeueUnacked(deliveries, isLost || isFirst, which);
    }
  }

  /** Forgets that a consumer which is closing waits for messages. */
  forget(member: GroupMember): void {
    this.#withCapacity.delete(member);
    this.#draining.delete(member);
  }

  /** Calls `isDrained` after each `dispatch` until it returns true, and then makes the member ready. Null ends this. */
  awaitDrain(member: GroupMember, isDrained: (() => boolean) | null): void {
    if (isDrained !== null) this.#draining.set(member, isDrained);
    else if (this.#draining.size > 0) this.#draining.delete(member);
  }

  offer(session: GroupMember): void {
    if (session.groupDeliveries?.hasBlockedOwners === true) this.#withCapacity.add(session);
  }

  settle(unacked: UnackedDelivery): void {
    unacked.owner.settle(unacked);
  }

  refuse(unacked: UnackedDelivery, why: string): void {
    unacked.owner.refuse(unacked, why, undefined, 'retriable');
  }

  /**
   * Takes one message from each group in turn, so that a member of several groups gets messages from all of
   * them.
   */
  dispatch(now: number, budget = UNLIMITED): number {
    const isResumed = this.#round !== null;
    // Otherwise these members would wait for as long as other groups keep the server busy.
    if (isResumed) for (const member of this.#withCapacity) this.#offerCapacityOf(member);
    let visited = 0;
    while (this.#busy.size > 0 || this.#offerCapacity()) {
      const next = (this.#round ??= this.#busy.values()).next();
      if (next.done === true) {
        this.#round = null;
        continue;
      }
      visited += 1;
      this.steps += 1;
      if (isResumed) this.#withOps.add(next.value);
      if (!next.value.dispatch(now)) this.#busy.delete(next.value);
      if (budget.isSpent) break;
    }
    if (this.#busy.size + this.#withCapacity.size === 0) this.#round = null;
    if (this.#draining.size > 0)
      for (const [member, isDrained] of this.#draining) {
        if (!isDrained()) continue;
        this.#draining.delete(member);
        this.#context.ready(member);
      }
    return visited;
  }

  get hasWork(): boolean {
    return this.#busy.size + this.#withCapacity.size + this.#draining.size > 0;
  }

  get isUnfinished(): boolean {
    return this.#round !== null;
  }

  /** Returns true if the dispatcher has yet to look for messages. */
  isBusy(dispatcher: Dispatcher): boolean {
    return this.#busy.has(dispatcher);
  }

  get wakeAt(): number {
    return this.#paused.size > 0 ? 0 : this.#dueAt;
  }

  wake(now: number): void {
    // Only one, because it may use up the budget.
    const [paused] = this.#paused;
    this.#context.search.skipsLeft = SKIPS_MAX.shared;
    if (paused !== undefined && this.#paused.delete(paused)) paused.resume();
    if (this.#dueAt > now) return;
    this.#dueAt = Infinity;
    for (const [dispatcher, dueAt] of this.#delayed) {
      if (dueAt > now) this.#dueAt = Math.min(this.#dueAt, dueAt);
      else if (this.#delayed.delete(dispatcher)) this.#context.busy(dispatcher);
    }
  }

  sizeOf(what: 'selectors' | 'annotations'): number {
    let total = 0;
    for (const [, size] of this.sizesOf(what)) total += size;
    return total;
  }

  *sizesOf(what: 'selectors' | 'annotations'): Generator<readonly [string, number]> {
    for (const [name, { filter, dispatcher, durable, local }] of this.#byName)
      yield [
        name,
        what === 'selectors'
          ? (filter?.selector?.size ?? 0) + dispatcher.selectorSize
          : local.annotationBytes +
            Math.max(durable?.source.annotationBytes ?? 0, durable?.failures.annotationBytes ?? 0),
      ];
  }

  expire(name: string, numbers: readonly number[]): void {
    this.queue(name)?.dispatcher.dropExpired(numbers);
  }

  withdraw(name: string, number: number): boolean {
    return this.queue(name)?.durable?.source.markLeaving(number) === true;
  }

  storeDirect(address: string | null): boolean {
    if (address !== null) return this.#byName.get(address)?.dispatcher.storeDirect() === true;
    return [...this.#durable.values()].filter(({ dispatcher }) => dispatcher.storeDirect()).length > 0;
  }

  takeOps(now?: () => number): readonly Op[] {
    if (this.#withOps.size === 0) return NO_OPS;
    const at = now?.() ?? 0;
    const ops = [...this.#withOps].flatMap((dispatcher) => dispatcher.takeOps(at));
    this.#withOps.clear();
    return ops;
  }

  reset(): void {
    for (const group of this.#byName.values()) group.reset();
    this.#busy.clear();
    this.#round = null;
    this.#withOps.clear();
    this.#withCapacity.clear();
    this.#paused.clear();
    this.#delayed.clear();
    this.#dueAt = Infinity;
  }

  /**
   * Offers capacity to one owner that found none before. Only one at a time, because a client may be a member of
   * thousands of groups and have capacity for a single message. Returns false if no owner is waiting for a session
   * that has capacity.
   */
  #offerCapacity(): boolean {
    for (const member of this.#withCapacity) if (this.#offerCapacityOf(member)) return true;
    return false;
  }

  #offerCapacityOf(member: GroupMember): boolean {
    const owner = member.consumer && member.groupDeliveries?.takeUnblocked(member.consumer);
    if (owner) owner.offer(member);
    else this.#withCapacity.delete(member);
    return Boolean(owner);
  }

  /** Lets the queue get the messages of its topics, and makes the subscribers of its address its members. */
  #subscribeFilters(group: Group, { settings, terms }: DeclaredQueue): void {
    const { filter: address } = group.names;
    this.mayHaveFilters ||= group.filter !== null;
    const plain: Session[] = [];
    this.#tree.match(address, (subscriber, subscription) => {
      if (subscriber instanceof Session && subscription?.filter === address) plain.push(subscriber);
    });
    for (const session of plain) {
      this.#tree.delete(address, session);
      group.join(session, required(session.subscriptions.get(address), 'a subscription in the tree'), null);
    }
    const topics = terms?.isSuspended === true ? [] : settings.filters;
    for (const filter of [address, ...topics]) this.#tree.set(filter, group, null);
  }

  #groupOf(names: SharedFilter): Group {
    const name = subscriptionKey(names);
    const found = this.#byName.get(name);
    if (found !== undefined) return found;
    const { group, filter } = names;
    const created = new Group({ group, filter }, this.#context);
    this.#byName.set(name, created);
    return created;
  }

  /** Forgets a group that has no members and no durable queue. */
  #removeIfUnused(group: Group): void {
    if (group.memberCount > 0 || group.durable !== null) return;
    this.#byName.delete(subscriptionKey(group.names));
    // It has nothing left to dispatch, and a server that isn't active would never clear it from these sets.
    this.#busy.delete(group.dispatcher);
    this.#withOps.delete(group.dispatcher);
    this.#delayed.delete(group.dispatcher);
    this.#paused.delete(group.dispatcher);
  }
}
