/**
 * All shared subscriptions, and the declared queues that clients read. On the active server, also tracks those that
 * may have messages to dispatch. Groups are in the same tree of filters as sessions. Source: MQTT 5.0 §4.8.2.
 */
import { present } from '../../../base/index.ts';
import { placeText, type StoredQueue } from '../checkpoint/keys.ts';
import type { Ledger } from '../checkpoint/ledger.ts';
import { addressOf, type DeclaredQueue, QUEUE_PREFIX } from '../operations/declared-queue.ts';
import type { Place } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import { nameOf, type SharedFilter, type Subscription } from '../operations/subscription.ts';
import type { Consumer } from '../queues/consumer.ts';
import type { Dealer } from '../queues/dealer.ts';
import type { DropCounter } from '../queues/drops.ts';
import type { DurableQueue } from '../queues/durable-queue.ts';
import type { LocalQueues } from '../queues/local-queues.ts';
import type { Ready } from '../queues/ready.ts';
import type { Lent } from '../queues/taker.ts';
import { Session } from '../sessions/session.ts';
import type { FilterTree } from '../topics/filter-tree.ts';
import type { DurableGroup, StoredGroup } from './durable-group.ts';
import { Group, type GroupSurroundings } from './group.ts';
import type { Lending } from './lending.ts';

const NO_OPS: readonly Op[] = [];

/** An entry in the tree of filters: a session with its subscriptions, or a group. */
export type Subscriber = Session | Group;

export type GroupsParts = Readonly<{
  ledger: Ledger;
  ready: Ready;
  tree: FilterTree<Subscriber, Subscription | null>;
  locals: LocalQueues;
  drops: DropCounter;
}>;

export class Groups implements Lending {
  readonly #tree: GroupsParts['tree'];
  readonly #byName = new Map<string, Group>();
  /** Groups with a durable queue, keyed by the queue's op ID. */
  readonly #durable = new Map<string, Group>();
  readonly #around: GroupSurroundings;
  /** Dispatchers that may have messages to dispatch. */
  readonly #busy = new Set<Dealer>();
  /** Dispatchers that may have operations to propose. */
  readonly #asking = new Set<Dealer>();
  /** Sessions that may now have capacity for the messages that owners are holding back. */
  readonly #roomy = new Set<Session>();
  #dropped = 0;

  constructor({ ledger, ready, tree, locals, drops }: GroupsParts) {
    this.#tree = tree;
    this.#around = {
      ledger,
      locals,
      drops,
      began: (group, place) => void this.#durable.set(placeText(place), group),
      ended: (group, place) => {
        this.#durable.delete(placeText(place));
        this.#forgetUnused(group);
      },
      ready: (taker) => ready.add(taker),
      busy: (dealer) => {
        this.#busy.add(dealer);
        this.#asking.add(dealer);
      },
      asks: (dealer) => void this.#asking.add(dealer),
      dropped: (count) => void (this.#dropped += count),
    };
  }

  /** Messages dropped from the full queues of shared subscriptions. */
  get dropped(): number {
    return this.#dropped;
  }

  /** The replicated parts of all groups. */
  *durable(): Iterable<DurableGroup> {
    for (const { durable } of this.#durable.values()) if (durable !== null) yield durable;
  }

  /** The group whose durable queue began at this op ID; null if the queue has ended. */
  at(place: Place): Group | null {
    return this.#durable.get(placeText(place)) ?? null;
  }

  /** True if the subscription has one queue for all of its members. */
  isShared({ group, filter }: SharedFilter): boolean {
    return group !== null || (filter.startsWith(QUEUE_PREFIX) && this.#byName.has(filter));
  }

  /** The declared queue of this name; null if there is none. */
  queue(name: string): Group | null {
    return this.#byName.get(addressOf(name)) ?? null;
  }

  /**
   * Starts a declared queue, or changes its settings. Clients that have subscribed to its address share its messages
   * from now on.
   */
  declare(declared: DeclaredQueue, place: Place): void {
    const former = this.queue(declared.name);
    const group = former ?? this.#groupOf({ group: null, filter: addressOf(declared.name) });
    for (const filter of former?.declared?.terms.filters ?? []) this.#tree.delete(filter, group);
    group.declare(declared, place);
    this.#fill(group, declared);
  }

  restoreQueue(stored: StoredQueue, queue: DurableQueue): void {
    const { declared } = stored;
    const group = this.#groupOf({ group: null, filter: addressOf(declared.name) });
    group.restoreDurable(stored, queue);
    this.#fill(group, declared);
  }

  /** Removes a declared queue. Its members keep ordinary subscriptions. Returns false if there is none. */
  endQueue(name: string): boolean {
    const group = this.queue(name);
    if (group === null) return false;
    const address = addressOf(name);
    for (const filter of [address, ...(group.declared?.terms.filters ?? [])])
      this.#tree.delete(filter, group);
    const members = [...group.members];
    group.endQueue();
    for (const [member, subscription] of members) {
      if (!(member instanceof Session)) continue;
      group.leave(member);
      this.#tree.set(address, member, subscription);
    }
    this.#forgetUnused(group);
    return true;
  }

  /** Returns true if the session was not a member before. `place`: see `Group.join`. */
  join(session: Session, subscription: Subscription, place: Place | null): boolean {
    const group = this.#groupOf(subscription);
    if (group.memberCount === 0) this.#tree.set(group.names.filter, group, null);
    return group.join(session, subscription, place);
  }

  /** Removes the session, which must be a member. */
  leave(session: Session, names: SharedFilter): void {
    const name = nameOf(names);
    const group = present(this.#byName.get(name), `the group ${name}`);
    group.leave(session);
    if (group.memberCount === 0) this.#tree.delete(names.filter, group);
    this.#forgetUnused(group);
  }

  /** Adopts the bounds of a durable session that was opened again. */
  renew(session: Session): void {
    if (session.membership === null) return;
    for (const names of session.subscriptions.values())
      if (names.group !== null) this.#byName.get(nameOf(names))?.renew(session);
  }

  restoreDurable(stored: StoredGroup, queue: DurableQueue): void {
    this.#groupOf(stored).restoreDurable(stored, queue);
  }

  /**
   * Ends all retired queues. Called when all clients are disconnected, so no member is left for their
   * messages.
   */
  endRetired(): void {
    for (const group of this.#durable.values()) group.applyEnd();
  }

  compact(): void {
    for (const group of this.#byName.values()) group.compact();
  }

  consume(session: Session, consumer: Consumer): void {
    session.consumer = consumer;
    for (const lender of session.membership?.lenders ?? []) lender.attach(session, consumer);
  }

  /**
   * Ends the session's part in its groups, because its connection has ended. `isLost`: the client sent no
   * DISCONNECT, so a message may have made it fail.
   */
  detach(session: Session, isLost: boolean): void {
    session.consumer = null;
    this.#roomy.delete(session);
    const { membership } = session;
    if (membership === null) return;
    for (const lender of membership.lenders) lender.detach(session);
    const lents = membership.end();
    for (const lender of new Set(lents.map(({ lent }) => lent.lender)))
      lender.takeBack(
        lents.filter(({ lent }) => lent.lender === lender),
        isLost,
      );
  }

  offer(session: Session): void {
    if (session.membership?.isWanted === true) this.#roomy.add(session);
  }

  settle(lent: Lent): void {
    lent.lender.settle(lent);
  }

  refuse(lent: Lent, why: string): void {
    lent.lender.refuse(lent, why);
  }

  /**
   * Takes one message from each group in turn, so that a member of several groups gets messages from all of
   * them.
   */
  deal(now: number): number {
    let asked = 0;
    do {
      while (this.#busy.size > 0) {
        asked += this.#busy.size;
        for (const dealer of this.#busy) if (!dealer.deal(now)) this.#busy.delete(dealer);
      }
    } while (this.#offerRoom());
    return asked;
  }

  expire(name: string, numbers: readonly number[]): void {
    this.queue(name)?.dealer.expire(numbers);
  }

  takeOps(): readonly Op[] {
    if (this.#asking.size === 0) return NO_OPS;
    const ops = [...this.#asking].flatMap((dealer) => dealer.takeOps());
    this.#asking.clear();
    return ops;
  }

  cease(): void {
    for (const group of this.#byName.values()) group.cease();
    this.#busy.clear();
    this.#asking.clear();
    this.#roomy.clear();
  }

  /**
   * Offers capacity to one owner that found none before. Only one at a time, because a client may be a member of
   * thousands of groups and have capacity for a single message. Returns false if no owner is waiting for a session
   * that has capacity.
   */
  #offerRoom(): boolean {
    for (const session of this.#roomy) {
      const lender = session.consumer === null ? null : session.membership?.takeWanting(session.consumer);
      if (lender) {
        lender.offer(session);
        return true;
      }
      this.#roomy.delete(session);
    }
    return false;
  }

  /** Lets the queue get the messages of its topics, and makes the subscribers of its address its members. */
  #fill(group: Group, { terms }: DeclaredQueue): void {
    const { filter: address } = group.names;
    const plain: Session[] = [];
    this.#tree.match(address, (subscriber, subscription) => {
      if (subscriber instanceof Session && subscription?.filter === address) plain.push(subscriber);
    });
    for (const session of plain) {
      this.#tree.delete(address, session);
      group.join(session, present(session.subscriptions.get(address), 'a subscription in the tree'), null);
    }
    for (const filter of [address, ...terms.filters]) this.#tree.set(filter, group, null);
  }

  #groupOf(names: SharedFilter): Group {
    const name = nameOf(names);
    const found = this.#byName.get(name);
    if (found !== undefined) return found;
    const { group, filter } = names;
    const begun = new Group({ group, filter }, this.#around);
    this.#byName.set(name, begun);
    return begun;
  }

  /** Forgets a group that has no members and no durable queue. */
  #forgetUnused(group: Group): void {
    if (group.memberCount > 0 || group.durable !== null) return;
    this.#byName.delete(nameOf(group.names));
    // It has nothing left to dispatch, and a server that isn't active would never clear it from these sets.
    this.#busy.delete(group.dealer);
    this.#asking.delete(group.dealer);
  }
}
