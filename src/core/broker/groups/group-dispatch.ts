/**
 * Runs the dispatchers of all queues on the active server. It knows which of them have work, and which members have capacity.
 * None of this is replicated. Changes that must be replicated are returned as operations to propose. Source: MQTT 5.0 §4.8.2.
 */
import type { Op } from '../operations/op.ts';
import type { Consumer } from '../queues/consumer-capacity.ts';
import type { DeliveryTracking } from '../queues/delivery-bounds.ts';
import type { ScheduledDispatcher } from '../queues/dispatcher-context.ts';
import { IdIndexes } from '../queues/id-index.ts';
import { SHARING_MS } from '../queues/message-groups.ts';
import { AcknowledgementTimes } from '../queues/queue-counters.ts';
import { storedPolicy, type PolicySource, type QueuePolicy } from '../queues/queue-policy.ts';
import type { Queue, QueueContext } from '../queues/queue.ts';
import { SKIPS_MAX } from '../queues/selections.ts';
import { SuspendedSearches } from '../queues/suspended-searches.ts';
import type {
  DeliveryOwner,
  GroupMember,
  RequeuedDelivery,
  UnackedDelivery,
} from '../queues/unacked-deliveries.ts';
import type { Session } from '../sessions/session.ts';

const NO_OPS: readonly Op[] = [];
const UNLIMITED: Readonly<{ isSpent: boolean }> = { isSpent: false };

/** `all`: by the key of their subscription, which for a declared queue is its address. */
type Queues = Readonly<Record<'all' | 'durable', ReadonlyMap<string, Queue>>>;

type Deps = Pick<
  QueueContext,
  'checkpoints' | 'locals' | 'drops' | 'clientDrops' | 'ready' | 'onStoreStarted' | 'onStoreEnded'
>;

export class GroupDispatch {
  readonly tracking: DeliveryTracking = { fromSeq: null };
  readonly idIndexes = new IdIndexes();
  readonly acknowledgementTimes = new AcknowledgementTimes();
  /** For new queues. */
  readonly context: QueueContext;
  /** The work of dispatchers so far: see `Broker.work`. */
  steps = 0;
  readonly #queues: Queues;
  /** Dispatchers that may have messages to dispatch. */
  readonly #busy = new Set<ScheduledDispatcher>();
  /** The rest of a round through them that `dispatch` has not finished. */
  #round: IterableIterator<ScheduledDispatcher> | null = null;
  /** Dispatchers that may have operations to propose. */
  readonly #withOps = new Set<ScheduledDispatcher>();
  /** Sessions that may now have capacity for the messages that owners are holding back. */
  readonly #withCapacity = new Set<GroupMember>();
  /** The dispatchers whose cursors must go on searching, with the one that has waited longest first. */
  readonly #paused = new Set<ScheduledDispatcher>();
  /** When each dispatcher with delayed messages is due, and the earliest of these times. */
  readonly #delayed = new Map<ScheduledDispatcher, number>();
  #dueAt = Infinity;
  /** See `awaitDrain`. */
  readonly #draining = new Map<GroupMember, () => boolean>();
  readonly #onWork: () => void;

  /** `onWork`: see `Broker.onWork`. */
  constructor(queues: Queues, deps: Deps, onWork: () => void) {
    this.#queues = queues;
    this.#onWork = onWork;
    this.context = {
      ...deps,
      idIndexes: this.idIndexes,
      acknowledgementTimes: this.acknowledgementTimes,
      busy: (dispatcher) => {
        this.#busy.add(dispatcher);
        this.context.hasOps(dispatcher);
      },
      hasOps: (dispatcher) => {
        this.#withOps.add(dispatcher);
        onWork();
      },
      count: (steps) => void (this.steps += steps),
      sharesUntil: 0,
      limitsReady: false,
      isCommitAwaited: false,
      failedMax: Infinity,
      trail: null,
      tracking: this.tracking,
      policyOf: storedPolicy,
      search: { skipsLeft: SKIPS_MAX.shared },
      suspendedSearches: new SuspendedSearches(),
      paused: (dispatcher) => void this.#paused.add(dispatcher),
      delayed: (dispatcher, dueAt) => {
        this.#delayed.set(dispatcher, dueAt);
        this.#dueAt = Math.min(this.#dueAt, dueAt);
      },
    };
  }

  /** Becomes true when a client waits for the commit of an acknowledgement or of delivery bounds. The caller resets it. */
  get isCommitAwaited(): boolean {
    return this.context.isCommitAwaited;
  }

  set isCommitAwaited(isAwaited: boolean) {
    this.context.isCommitAwaited = isAwaited;
  }

  /** Call this when a server has taken over from another, at this pair time (ms). */
  onTakeover(at: number): void {
    this.context.sharesUntil = at + SHARING_MS;
  }

  /** From now until `reset`, queues remove messages by their `ReadyLimits`, even without consumers. */
  beginReadyLimits(): void {
    this.context.limitsReady = true;
    for (const { dispatcher } of this.#queues.durable.values()) dispatcher.onMessageAdded();
  }

  /** Forgets the dispatcher of a queue that has ended. A server that isn't active would never clear it from these sets. */
  remove(dispatcher: ScheduledDispatcher): void {
    for (const all of [this.#busy, this.#withOps, this.#delayed, this.#paused]) all.delete(dispatcher);
  }

  /** Until this is called, the settings that queues don't store have their defaults. */
  usePolicies(source: PolicySource): void {
    this.context.policyOf = source;
  }

  /**
   * Limits the failed messages of each queue, because memory is short. A queue in which this many wait for their redelivery hands out
   * no others. If this many have a count of failures, a further message gets one only if it must wait.
   */
  limitFailed(failedMax: number): void {
    const isRaised = failedMax > this.context.failedMax;
    this.context.failedMax = failedMax;
    if (!isRaised) return;
    for (const { dispatcher, source } of this.#queues.all.values())
      if (source.waiting !== null) this.context.busy(dispatcher);
  }

  /** Returns the policy that a queue will have if a client creates it. */
  policyOfNew(name: string): QueuePolicy {
    return this.context.policyOf({ name });
  }

  /** Lets the session's client take part in its groups, including those it joins later, until `detach`. */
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
    if (isDrained !== null) {
      this.#draining.set(member, isDrained);
      this.#onWork();
    } else if (this.#draining.size > 0) this.#draining.delete(member);
  }

  /** Call this when the client may have capacity for messages of its groups. */
  offer(session: GroupMember): void {
    if (session.groupDeliveries?.hasBlockedOwners !== true) return;
    this.#withCapacity.add(session);
    this.#onWork();
  }

  /**
   * Settles a message after a PUBACK, even one that reports a refusal. No other client gets the message from
   * now on. Source: MQTT-4.8.2-6.
   */
  settle(unacked: UnackedDelivery): void {
    unacked.owner.settle(unacked);
  }

  /**
   * Settles a message that the client has refused. In a declared queue, it becomes a dead letter. `why`: a
   * human-readable reason.
   */
  refuse(unacked: UnackedDelivery, why: string): void {
    unacked.owner.refuse(unacked, why, undefined, 'retriable');
  }

  /**
   * Gives available messages to the members that have capacity, and puts those members on the ready list. It takes one message from
   * each queue in turn, so that a member of several gets messages from all. `now`: pair time (ms); expired messages are not
   * dispatched. Call `takeOps` afterwards. Returns the number of queues visited, counting repeats. It stops early when the `budget` is spent.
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
        this.context.ready(member);
      }
    return visited;
  }

  /** False if `dispatch` would do nothing. */
  get hasWork(): boolean {
    return this.#busy.size + this.#withCapacity.size + this.#draining.size > 0;
  }

  /** True if the last `dispatch` has stopped early. The next one continues with the next group. */
  get isUnfinished(): boolean {
    return this.#round !== null;
  }

  /** Returns true if the dispatcher has yet to look for messages. */
  isBusy(dispatcher: ScheduledDispatcher): boolean {
    return this.#busy.has(dispatcher);
  }

  /**
   * Pair time (ms) at which to call `wake`, because a delayed message is due or a cursor must go on searching; Infinity
   * if there is no need. Read it after `dispatch`.
   */
  get wakeAt(): number {
    return this.#paused.size > 0 ? 0 : this.#dueAt;
  }

  /** Call this at most once in a turn of the event loop, and then `dispatch`. */
  wake(now: number): void {
    // Only one, because it may use up the budget.
    const [paused] = this.#paused;
    this.context.search.skipsLeft = SKIPS_MAX.shared;
    if (paused !== undefined && this.#paused.delete(paused)) paused.resume();
    if (this.#dueAt > now) return;
    this.#dueAt = Infinity;
    for (const [dispatcher, dueAt] of this.#delayed) {
      if (dueAt > now) this.#dueAt = Math.min(this.#dueAt, dueAt);
      else if (this.#delayed.delete(dispatcher)) this.context.busy(dispatcher);
    }
  }

  /** Adds up `Selector.size` of all consumers and subscriptions, or the bytes of all annotations. Visits every group. */
  sizeOf(what: 'selectors' | 'annotations'): number {
    let total = 0;
    for (const [, size] of this.sizesOf(what)) total += size;
    return total;
  }

  /** The same for each group, with its name. */
  *sizesOf(what: 'selectors' | 'annotations'): Generator<readonly [string, number]> {
    for (const [name, { filter, dispatcher, stored, record, local }] of this.#queues.all)
      yield [
        name,
        what === 'selectors'
          ? (filter?.selector?.size ?? 0) + dispatcher.selectorSize
          : local.annotationBytes +
            Math.max(stored?.annotationBytes ?? 0, record?.failures.annotationBytes ?? 0),
      ];
  }

  /**
   * Stores the messages that consumers have got directly from the queue at this address; null: from all queues. Returns
   * false if there are none, and otherwise call `takeOps`.
   */
  storeDirect(address: string | null): boolean {
    if (address !== null) return this.#queues.all.get(address)?.dispatcher.storeDirect() === true;
    return [...this.#queues.durable.values()].filter(({ dispatcher }) => dispatcher.storeDirect()).length > 0;
  }

  /** Returns the operations to propose after messages were dispatched or couldn't be. `now`: returns the pair time. */
  takeOps(now?: () => number): readonly Op[] {
    if (this.#withOps.size === 0) return NO_OPS;
    const at = now?.() ?? 0;
    const ops = [...this.#withOps].flatMap((dispatcher) => dispatcher.takeOps(at));
    this.#withOps.clear();
    return ops;
  }

  /**
   * Forgets which member has which message. Called when this server stops being active and all sessions are
   * detached.
   */
  reset(): void {
    this.context.limitsReady = false;
    for (const queue of this.#queues.all.values()) queue.reset();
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
}
