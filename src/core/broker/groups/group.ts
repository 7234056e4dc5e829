/**
 * A group: the members of one shared subscription, `$share/<group>/<filter>`, and the messages that wait for one of
 * them. The active server decides which member gets a message: see `dealer.ts`. A declared queue is a group that
 * exists without members: those that subscribe to its address.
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
import { assert, present } from '../../../base/index.ts';
import type { Ledger } from '../checkpoint/ledger.ts';
import type { StoredQueue } from '../checkpoint/keys.ts';
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import { deliveryOf, NO_IDS, type QueuedQos } from '../operations/delivery.ts';
import { type Message, NOWHERE, type Place } from '../operations/message.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import { nameOf, type SharedFilter, type Subscription } from '../operations/subscription.ts';
import { Dealer, type DealerSurroundings, type Supply } from '../queues/dealer.ts';
import { DurableQueue } from '../queues/durable-queue.ts';
import type { LocalQueues } from '../queues/local-queues.ts';
import { dropReason, isFullFor, makeRoom } from '../queues/room.ts';
import { Stock } from '../queues/stock.ts';
import type { Lent, Taker } from '../queues/taker.ts';
import type { Session } from '../sessions/session.ts';
import { DurableGroup, type StoredGroup } from './durable-group.ts';

/** The dependencies of a group. */
export interface GroupSurroundings extends DealerSurroundings {
  readonly ledger: Ledger;
  readonly locals: LocalQueues;
  /** Called when the group's durable queue begins. */
  began(group: Group, place: Place): void;
  ended(group: Group, place: Place): void;
  /** Counts messages dropped from the full queue of a shared subscription. */
  dropped(count: number): void;
}

export class Group implements Supply {
  readonly names: SharedFilter;
  readonly dealer: Dealer;
  readonly #around: GroupSurroundings;
  readonly #members = new Map<Taker, Subscription>();
  /** Number of members with QoS 1 or 2. */
  readonly #wanting = { durable: 0, local: 0 };
  #durable: DurableGroup | null = null;
  #local: Stock<Lent>;
  #localBounds: QueueBounds | null = null;
  /** Lower-numbered messages of the local queue have released their journal entries. */
  #compactThrough = 0;

  constructor(names: SharedFilter, around: GroupSurroundings) {
    this.names = names;
    this.#around = around;
    this.#local = this.#emptyLocal();
    this.dealer = new Dealer(this, around);
  }

  /** Includes members that are not connected. A declared queue always expects more. */
  get memberCount(): number {
    return this.declared === null ? this.#members.size : Infinity;
  }

  /** Null if this is a shared subscription. */
  get declared(): DeclaredQueue | null {
    return this.#durable?.declared ?? null;
  }

  /** The members that are subscribed, with their subscriptions. */
  get members(): Iterable<readonly [Taker, Subscription]> {
    return this.#members;
  }

  get durable(): DurableGroup | null {
    return this.#durable;
  }

  get local(): Stock<Lent> {
    return this.#local;
  }

  /** True if the durable queue takes no new messages, because no durable session needs it any more. */
  get isRetired(): boolean {
    return this.#durable !== null && this.#wanting.durable === 0 && this.declared === null;
  }

  /** The subscription of a member. */
  subscriptionOf(member: Taker): Subscription {
    return present(this.#members.get(member), `the subscription of a member of ${this.#text}`);
  }

  /**
   * Returns true if the session was not a member before. `place`: the operation's ID, used as the op ID of a queue
   * that begins with it; null: begin no queue, because a stored one will be restored.
   */
  join(session: Session, subscription: Subscription, place: Place | null): boolean {
    const former = this.#members.get(session);
    this.#members.set(session, subscription);
    session.join(this.dealer);
    this.#count(session, former, -1);
    this.#count(session, subscription, 1);
    if (subscription.qos > 0) this.#bound(session);
    if (this.#wanting.durable > 0 && place !== null) this.#begin(place, session.bounds);
    this.#retire();
    if (session.consumer !== null) this.dealer.attach(session, session.consumer);
    return former === undefined;
  }

  leave(session: Session): void {
    const former = this.subscriptionOf(session);
    this.#members.delete(session);
    session.membership?.lenders.delete(this.dealer);
    this.dealer.left(session);
    this.#count(session, former, -1);
    this.#retire();
    if (this.#members.size === 0) this.#local.queue.end();
  }

  /** Adopts the bounds of a member that has returned. */
  renew(session: Session): void {
    if (this.subscriptionOf(session).qos > 0) this.#bound(session);
  }

  /** Makes the queue exist without members, or changes its settings. */
  declare(declared: DeclaredQueue, place: Place): void {
    const { ledger } = this.#around;
    if (this.#durable !== null) return this.#durable.declare(declared);
    this.#start({ declared, failures: new Map() }, new DurableQueue(place, ledger));
  }

  /** Removes a declared queue with its messages. */
  endQueue(): void {
    this.#end();
    this.#local.queue.end();
  }

  /**
   * Handles messages that a reader could not process. Returns those that no reader may get any more, which have
   * left the queue. Called when the operation is committed.
   */
  applyFail(numbers: readonly number[], isFinal: boolean): Message[] {
    const durable = present(this.#durable, 'the queue whose messages have failed');
    const dead: Message[] = [];
    for (const number of numbers) {
      const queued = durable.queue.get(number);
      if (queued === null || !(isFinal || durable.failed(number))) continue;
      letGo(durable.stock, number);
      dead.push(queued.message);
    }
    this.dealer.added();
    return dead;
  }

  restoreDurable(stored: StoredGroup | StoredQueue, queue: DurableQueue): void {
    const isNeeded = 'declared' in stored || this.#wanting.durable > 0 || queue.length > 0;
    assert(isNeeded, `the stored queue of ${this.#text} is needed`);
    this.#durable = new DurableGroup(stored, queue, { ledger: this.#around.ledger, wasStored: true });
    this.#around.began(this, queue.place);
  }

  /** Decides whether to refuse a message, using only state that both servers have. */
  refuses(message: Message): boolean {
    const durable = this.#filled;
    if (durable === null || message.qos === 0) return false;
    const { queue, bounds } = durable;
    return bounds.whenFull === 'refuse' && isFullFor(queue, bounds, message);
  }

  /** Queues or passes on a message for one of the members. */
  route(message: Message): void {
    const { declared } = this;
    const qos = declared?.terms.qos ?? message.qos;
    const isWanted = declared !== null || this.#wanting.durable + this.#wanting.local > 0;
    if (qos === 0 || !isWanted) return this.dealer.pass(message);
    // The other server never gets a message without an op ID.
    if (declared !== null && message.place === NOWHERE) return;
    const durable = this.#filled;
    const stock = durable?.stock ?? this.#local;
    const bounds = durable?.bounds ?? present(this.#localBounds, 'bounds of a queue that is wanted');
    // A will or a message with QoS 0 has no publisher that could be told of a refusal.
    if (declared !== null && bounds.whenFull !== 'dropOldest' && isFullFor(stock.queue, bounds, message))
      return this.countDropped(message, 1);
    const around = { queue: stock.queue, bounds, from: 0 };
    const { hasRoom, gone } = makeRoom(message, around, (number) => letGo(stock, number));
    if (gone > 0) this.countDropped(message, gone);
    if (hasRoom) add(stock, message, qos);
    this.dealer.added();
  }

  /** Counts messages that were dropped when this one arrived at the full queue. */
  countDropped(message: Message, count: number): void {
    const { declared } = this;
    if (declared === null) this.#around.dropped(count);
    else this.#around.drops.count(declared.name, dropReason(declared.terms.bounds, message), count);
  }

  /**
   * Requeues a message that was taken out for a member but couldn't be delivered. If there is a durable queue, the
   * message is moved there later.
   */
  keep(message: Message): void {
    add(this.#local, message, message.qos === 2 ? 2 : 1);
    this.#around.busy(this.dealer);
  }

  /** Removes settled messages. Called when the operation is committed. */
  applySettle(numbers: readonly number[]): void {
    const { stock } = present(this.#durable, 'the queue that is settled');
    for (const number of numbers) {
      const lent = stock.lentOf(number);
      this.dealer.settled(lent, stock.remove(number));
    }
    // Expired messages behind these were waiting for this commit.
    this.dealer.added();
    this.#retire();
  }

  /**
   * Moves messages to a member's durable session. Called when the operation is committed. `session`: null if
   * there is none of that name. Returns false if the session is no longer a member.
   */
  applyHand(session: Session | null, numbers: readonly number[]): boolean {
    const { stock } = present(this.#durable, 'the queue that is handed from');
    const subscription = session === null ? undefined : this.#members.get(session);
    for (const number of numbers) {
      const queued = stock.queue.get(number);
      const lent = stock.lentOf(number);
      lent?.endPending();
      if (queued === null) continue;
      const delivery = subscription && deliveryOf(queued, subscription);
      if (session !== null && delivery !== undefined && delivery.qos !== 0) {
        session.queue.add(queued.message, { ...delivery, qos: delivery.qos });
        stock.remove(number);
        this.#around.ready(session);
      } else if (lent !== null) stock.free([{ number, isDup: false }]);
    }
    this.#around.busy(this.dealer);
    return subscription !== undefined;
  }

  /**
   * Adds a message to the durable queue, even a retired one. Called when the operation is committed. The
   * message ignores the queue's bounds, because it was accepted earlier.
   */
  applyBring(message: Message): void {
    const { stock } = present(this.#durable, 'the queue that is brought to');
    add(stock, message, message.qos === 2 ? 2 : 1);
    this.dealer.brought();
    this.dealer.added();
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
  cease(): void {
    this.#local.queue.end();
    this.#local = this.#emptyLocal();
    this.#compactThrough = 0;
    this.dealer.cease();
  }

  /** Makes all messages of the local queue release their journal entries. */
  compact(): void {
    const { queue } = this.#local;
    if (queue.next === this.#compactThrough) return;
    for (const { message } of queue.since(this.#compactThrough)) message.compact();
    this.#compactThrough = queue.next;
  }

  /** The durable queue; null if it takes no new messages. */
  get #filled(): DurableGroup | null {
    return this.isRetired ? null : this.#durable;
  }

  get #text(): string {
    return nameOf(this.names);
  }

  #emptyLocal(): Stock<Lent> {
    const stock: Stock<Lent> = new Stock(this.#around.locals.begin((number) => letGo(stock, number)));
    return stock;
  }

  #count(session: Session, subscription: Subscription | undefined, by: 1 | -1): void {
    if (subscription === undefined || subscription.qos === 0) return;
    this.#wanting[session.isDurable ? 'durable' : 'local'] += by;
  }

  /**
   * Adopts the bounds of the member that joined or returned last, so they follow the servers' options.
   */
  #bound(session: Session): void {
    if (!session.isDurable) this.#localBounds = session.bounds;
    else if (this.#durable !== null) this.#durable.bounds = session.bounds;
  }

  /** Starts the durable queue, or makes a retired one take new messages again. */
  #begin(place: Place, bounds: QueueBounds): void {
    this.dealer.begins();
    this.#around.busy(this.dealer);
    if (this.#durable !== null) return;
    const { filter } = this.names;
    const group = present(this.names.group, 'the name of a group');
    this.#start({ group, filter, bounds }, new DurableQueue(place, this.#around.ledger));
  }

  #start(stored: StoredGroup | StoredQueue, queue: DurableQueue): void {
    this.#durable = new DurableGroup(stored, queue, { ledger: this.#around.ledger, wasStored: false });
    if (this.dealer.isServing) this.#durable.stock.begin();
    this.#around.began(this, queue.place);
  }

  /** If no durable session needs the queue any more: ends it when it is empty, or else has its messages dispatched. */
  #retire(): void {
    if (!this.isRetired) return;
    if (this.#durable?.queue.length === 0) this.#end();
    else this.#around.busy(this.dealer);
  }

  #end(): void {
    const durable = present(this.#durable, 'the queue that ends');
    this.#durable = null;
    this.dealer.ends(durable.stock);
    durable.end();
    this.#around.busy(this.dealer);
    this.#around.ended(this, durable.place);
  }
}

/** Drops a message from a full queue, even if a member has it. */
function letGo(stock: Stock<Lent>, number: number): void {
  stock.lentOf(number)?.endPending();
  stock.remove(number);
}

/** Adds a message without a member's own flags, which are set on delivery. Returns its number. */
const add = ({ queue }: Stock<Lent>, message: Message, qos: QueuedQos): number =>
  queue.add(message, { qos, isRetained: false, ids: NO_IDS }).number;
