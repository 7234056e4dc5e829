/**
 * Finds each `Queue` by its name, its subscription or its op ID, and keeps it in the tree of filters while it wants messages.
 * Source: MQTT 5.0 §4.8.2.
 */
import { required } from '../../../base/index.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { opIdText, type StoredQueue } from '../checkpoint/keys.ts';
import { QUEUE_BYTES } from '../checkpoint/state-bytes.ts';
import { queueAddress, type DeclaredQueue, QUEUE_PREFIX } from '../operations/declared-queue.ts';
import type { OpId } from '../operations/message.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import { subscriptionKey, type SharedFilter, type Subscription } from '../operations/subscription.ts';
import type { QueueKind } from '../queues/backlog.ts';
import type { ClientDrops } from '../queues/client-drops.ts';
import type { DropCounter } from '../queues/drops.ts';
import type { DurableQueue } from '../queues/durable-queue.ts';
import type { LocalQueues } from '../queues/local-queues.ts';
import type { MessageFilter } from '../queues/message-filter.ts';
import type { StoredGroup } from '../queues/queue-record.ts';
import { Queue } from '../queues/queue.ts';
import type { ReadyMembers } from '../queues/ready-members.ts';
import type { GroupMember } from '../queues/unacked-deliveries.ts';
import { Session } from '../sessions/session.ts';
import type { FilterTree } from '../topics/filter-tree.ts';
import { GroupDispatch } from './group-dispatch.ts';
import { SharedSubscription } from './shared-subscription.ts';

/** An entry in the tree of filters: a session with its subscriptions, or a queue. */
export type Subscriber = Session | Queue;

export type QueueRegistryDeps = Readonly<{
  checkpoints: CheckpointTracker;
  ready: ReadyMembers;
  tree: FilterTree<Subscriber, Subscription | null>;
  locals: LocalQueues;
  drops: DropCounter;
  clientDrops: ClientDrops;
}>;

export class QueueRegistry {
  /** False until a queue has a selector or no-local. */
  mayHaveFilters = false;
  readonly dispatch: GroupDispatch;
  readonly #tree: QueueRegistryDeps['tree'];
  /** By `subscriptionKey`, like `#shared`. */
  readonly #all = new Map<string, Queue>();
  readonly #shared = new Map<string, SharedSubscription>();
  /** By op ID. */
  readonly #durable = new Map<string, Queue>();

  constructor({ ready, tree, ...deps }: QueueRegistryDeps) {
    const { stateBytes } = deps.checkpoints;
    this.#tree = tree;
    this.dispatch = new GroupDispatch(
      { all: this.#all, durable: this.#durable },
      {
        ...deps,
        ready: (member) => ready.add(member),
        // `DeclaredQueues` counts the memory of the others.
        onStoreStarted: (queue, opId) => {
          this.#durable.set(opIdText(opId), queue);
          if (queue.kind === 'shared') stateBytes.resize('subscriptions', QUEUE_BYTES);
        },
        onStoreEnded: (queue, opId) => {
          if (queue.kind === 'shared') stateBytes.resize('subscriptions', -QUEUE_BYTES);
          this.#durable.delete(opIdText(opId));
          this.#removeIfUnused(queue);
        },
      },
      ready.onWork,
    );
  }

  /** The queues that store their messages. They may start and end during the iteration. */
  durable(): Iterable<Queue> {
    return this.#durable.values();
  }

  /** The queue whose store began at this op ID; null if that has ended. */
  at(opId: OpId): Queue | null {
    return this.#durable.get(opIdText(opId)) ?? null;
  }

  /** True if the subscription has one queue for all of its members. */
  isShared({ group, filter }: SharedFilter): boolean {
    return group !== null || (filter.startsWith(QUEUE_PREFIX) && this.#all.has(filter));
  }

  /** Null if there is no such shared subscription. */
  subscription(names: SharedFilter): SharedSubscription | null {
    return this.#shared.get(subscriptionKey(names)) ?? null;
  }

  /** The declared queue of this name that clients read; null if there is none. */
  queue(name: string): Queue | null {
    return this.#all.get(queueAddress(name)) ?? null;
  }

  /**
   * Starts a declared queue, or changes its settings. Clients that have subscribed to its address share its messages
   * from now on.
   */
  declare(declared: DeclaredQueue, opId: OpId): void {
    const queue = this.queue(declared.name) ?? this.#addDeclared(declared);
    for (const filter of queue.declared?.settings.filters ?? []) this.#tree.delete(filter, queue);
    queue.declare(declared, opId);
    this.#subscribeFilters(queue, declared);
  }

  restoreQueue(stored: StoredQueue, messages: DurableQueue): void {
    const queue = this.#addDeclared(stored.declared);
    queue.restore(stored, messages);
    this.#subscribeFilters(queue, stored.declared);
  }

  restoreShared(stored: StoredGroup, messages: DurableQueue): void {
    this.#subscriptionOf(stored).queue.restore(stored, messages);
  }

  /** Removes a declared queue. Sessions keep ordinary subscriptions. Returns false if there is none. */
  endQueue(name: string): boolean {
    const queue = this.queue(name);
    if (queue === null) return false;
    const address = queueAddress(name);
    for (const filter of [address, ...(queue.declared?.settings.filters ?? [])])
      this.#tree.delete(filter, queue);
    const members = [...queue.members];
    queue.end();
    for (const [member, subscription] of members) {
      queue.leave(member);
      if (member instanceof Session) this.#tree.set(address, member, subscription);
    }
    this.#removeIfUnused(queue);
    return true;
  }

  /** Returns true if the session was not a member before. `opId`: see `SharedSubscription.join`. */
  join(session: Session, subscription: Subscription, opId: OpId | null): boolean {
    if (subscription.group === null) return this.#declaredAt(subscription).join(session, subscription);
    const shared = this.#subscriptionOf(subscription);
    if (shared.queue.members.size === 0) this.#tree.set(subscription.filter, shared.queue, null);
    return shared.join(session, subscription, opId);
  }

  /** Removes the session, which must be a member. */
  leave(session: Session, names: SharedFilter): void {
    if (names.group === null) return this.#declaredAt(names).leave(session);
    const shared = required(this.subscription(names), 'the shared subscription of a member');
    shared.leave(session);
    this.#onLeft(shared.queue);
  }

  /** Starts a queue for consumers of a topic. The first one must join immediately. */
  openTopic(names: SharedFilter, filter: MessageFilter | null, bounds: QueueBounds): Queue {
    const queue = this.#add('topic', names);
    queue.filter = filter;
    queue.localBounds = bounds;
    this.mayHaveFilters ||= filter !== null;
    this.#tree.set(names.filter, queue, null);
    return queue;
  }

  /** Removes one of these consumers. The queue ends with the last. */
  leaveTopic(queue: Queue, member: GroupMember): void {
    queue.leave(member);
    this.#onLeft(queue);
  }

  /** Adopts the bounds of a durable session that was opened again. */
  adoptBounds(session: Session): void {
    if (session.groupDeliveries === null) return;
    for (const names of session.subscriptions.values())
      if (names.group !== null) this.subscription(names)?.adoptBounds(session);
  }

  /**
   * Called when a server has become active. The previous one may have sent any message in a declared queue. Retired
   * queues end, because all clients are disconnected and no member is left for their messages. `takeoverAt`: the pair
   * time (ms); null if no server was active before.
   */
  applyClaim(takeoverAt: number | null): void {
    if (takeoverAt !== null) this.dispatch.onTakeover(takeoverAt);
    for (const queue of this.#durable.values()) {
      const { kind, dispatcher, messages, source, record } = queue;
      dispatcher.counters.restart(messages.next);
      if (kind === 'shared') queue.applyEnd();
      else {
        source.onClaim();
        // Its waits for redelivery are restored even without a consumer, for the status.
        if ((record?.failures.size ?? 0) + source.locked > 0) this.dispatch.context.busy(dispatcher);
      }
    }
  }

  compact(): void {
    for (const queue of this.#all.values()) queue.compact();
  }

  /** Lets the queue get the messages of its topics, and makes the subscribers of its address its members. */
  #subscribeFilters(queue: Queue, { settings, terms }: DeclaredQueue): void {
    const { filter: address } = queue.names;
    this.mayHaveFilters ||= queue.filter !== null;
    const plain: Session[] = [];
    this.#tree.match(address, (subscriber, subscription) => {
      if (subscriber instanceof Session && subscription?.filter === address) plain.push(subscriber);
    });
    for (const session of plain) {
      this.#tree.delete(address, session);
      queue.join(session, required(session.subscriptions.get(address), 'a subscription in the tree'));
    }
    const topics = terms?.isSuspended === true ? [] : settings.filters;
    for (const filter of [address, ...topics]) this.#tree.set(filter, queue, null);
  }

  #add(kind: QueueKind, { group, filter }: SharedFilter): Queue {
    const queue = new Queue(kind, { group, filter }, this.dispatch.context);
    this.#all.set(subscriptionKey(queue.names), queue);
    return queue;
  }

  #addDeclared({ name }: DeclaredQueue): Queue {
    return this.#add('declared', { group: null, filter: queueAddress(name) });
  }

  #declaredAt({ filter }: SharedFilter): Queue {
    return required(this.#all.get(filter), 'the queue of a member');
  }

  #subscriptionOf(names: SharedFilter): SharedSubscription {
    const shared = this.subscription(names) ?? new SharedSubscription(this.#add('shared', names));
    this.#shared.set(shared.queue.name, shared);
    return shared;
  }

  /** A subscription gets messages only while it has members. */
  #onLeft(queue: Queue): void {
    if (queue.members.size === 0) this.#tree.delete(queue.names.filter, queue);
    this.#removeIfUnused(queue);
  }

  #removeIfUnused(queue: Queue): void {
    if (queue.members.size > 0 || queue.isDurable) return;
    const key = subscriptionKey(queue.names);
    this.#all.delete(key);
    this.#shared.delete(key);
    this.dispatch.remove(queue.dispatcher);
  }
}
