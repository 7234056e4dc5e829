/**
 * Dispatches a group's messages to its members, and requeues unacked messages for redelivery if a consumer disconnects
 * or dies. It works on the active server, where the members are connected. The oldest available message goes to the
 * next member in turn that has capacity:
 *
 *     QoS 1   the message stays queued as unacked. When the member's connection ends, it is requeued immediately
 *     QoS 2   to a durable session: an operation moves it there, and it stays with that session (MQTT-4.8.2-4, -5)
 *             to another session: it is settled before it is sent, because the session may end at any time and with
 *             it the knowledge that the message was sent
 *     QoS 0   it is settled before it is sent, too
 *
 * On the standby no member is connected, so this class does nothing there. Source: MQTT 5.0 §4.8.2.
 */
import { assert, present } from '../../../base/index.ts';
import { isDeadLetters } from '../operations/dead-letters.ts';
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import { type Delivery, deliveryOf, type Queued } from '../operations/delivery.ts';
import { Message, type Place } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { Subscription } from '../operations/subscription.ts';
import type { Consumer } from './consumer.ts';
import type { DropCounter } from './drops.ts';
import type { Free, Stock } from './stock.ts';
import { type Lender, Lent, type Returned, type Taker } from './taker.ts';

/**
 * Maximum number of messages moved to a durable queue at the same time. They are in memory twice until they
 * arrive.
 */
const BRINGING_MAX = 64;

/**
 * Maximum number of expired messages settled with one proposal. The next ones follow when it is committed.
 */
const EXPIRED_MAX = 1024;

/**
 * Maximum number of messages set aside as too long for the members that have capacity. Above it, later messages wait
 * too, because those set aside are checked again and again.
 */
const ASIDE_MAX = 64;

/** Where a dispatcher gets messages from and whom it gives them to: a group or a declared queue. */
export interface Supply {
  /** The queue that both servers have; null if there is none at the moment. */
  readonly durable: Readonly<{ place: Place; stock: Stock<Lent> }> | null;
  /** The queue that only the active server has. */
  readonly local: Stock<Lent>;
  /** True if the durable queue takes no new messages, because no durable member needs it any more. */
  readonly isRetired: boolean;
  /** Number of members, including those that are not connected. */
  readonly memberCount: number;
  /** Null if this is a shared subscription. */
  readonly declared: DeclaredQueue | null;
  /** The member's subscription. */
  subscriptionOf(taker: Taker): Subscription;
  /** Requeues a message that was taken out for a member but couldn't be delivered. */
  keep(message: Message): void;
}

/** Receives a dispatcher's notifications of new work. */
export interface DealerSurroundings {
  readonly drops: DropCounter;
  /** The member has something new to deliver. */
  ready(taker: Taker): void;
  /** The dispatcher may have messages to dispatch, and operations to propose as a result. */
  busy(dealer: Dealer): void;
  /** The dispatcher may have operations to propose. */
  asks(dealer: Dealer): void;
}

type Failure = Readonly<{ number: number; why: string; isFinal: boolean }>;

/** The member whose turn it is, and what it gets. */
type Turn = Readonly<{ taker: Taker; delivery: Delivery }>;

export class Dealer implements Lender {
  readonly #supply: Supply;
  readonly #around: DealerSurroundings;
  /** Members connected to this server. The next in turn for QoS 0 comes first. */
  readonly #attached = new Map<Taker, Consumer>();
  /** Connected members that may have capacity. The next in turn comes first. */
  readonly #able = new Set<Taker>();
  /** Messages that are too long for the members that have capacity, but perhaps not for others. */
  #aside: Free<Lent>[] = [];
  /** Numbers in the durable queue to settle with the next proposal. */
  #settled: number[] = [];
  #handed = new Map<Taker, number[]>();
  /** Messages of a declared queue that readers could not process, to report with the next proposal. */
  #failed: Failure[] = [];
  /** The pair time at which messages were last dispatched. */
  #dealtAt = 0;
  /** Numbers in the local queue that are being moved to the durable one, in order. */
  #bringing: number[] = [];

  constructor(supply: Supply, around: DealerSurroundings) {
    this.#supply = supply;
    this.#around = around;
  }

  /** True if members are connected to this server. */
  get isServing(): boolean {
    return this.#attached.size > 0;
  }

  /** Adds a member that has connected. */
  attach(taker: Taker, consumer: Consumer): void {
    this.#attached.set(taker, consumer);
    this.#supply.durable?.stock.begin();
    this.#freeAside();
    this.offer(taker);
    // It may need reserved numbers before it can get anything.
    this.#around.ready(taker);
  }

  /** Removes a member whose connection has ended. Its messages stay unacked until `takeBack`. */
  detach(taker: Taker): void {
    this.#attached.delete(taker);
    this.#able.delete(taker);
    taker.membership?.unwant(this);
    // A retired queue may have no member left that could get its messages.
    if (!this.isServing) this.#around.asks(this);
  }

  /**
   * Removes a session that has unsubscribed. It keeps its unacked messages and has to acknowledge them
   * (MQTT-3.10.4-3).
   */
  left(taker: Taker): void {
    this.detach(taker);
    // Messages set aside for another member may have waited for this one.
    this.#freeAside();
    this.added();
  }

  /**
   * Requeues the unacked messages of a member whose connection has ended, so that they are redelivered. This happens
   * immediately, without waiting for the session to end. Source: MQTT 5.0 §4.8.2.
   */
  takeBack(lents: readonly Returned[], isLost: boolean): void {
    if (isLost) this.#blame(lents);
    for (const stock of new Set(lents.map(({ lent }) => lent.stock))) {
      const back = lents.filter(({ lent }) => lent.stock === stock && stock.lentOf(lent.number) === lent);
      stock.free(back.map(({ lent, wasSent }) => ({ number: lent.number, isDup: wasSent || lent.isDup })));
    }
    for (const { lent } of lents) lent.stage = 'done';
    this.#around.busy(this);
  }

  /** Call this when a connected member may have capacity. */
  offer(taker: Taker): void {
    const consumer = this.#attached.get(taker);
    if (consumer === undefined) return;
    this.#able.add(taker);
    taker.membership?.unwant(this);
    if (this.#aside.some(({ queued }) => consumer.fits(this.#deliveryFor(taker, queued)))) this.#freeAside();
    this.#around.busy(this);
  }

  /** Settles a message that a member has acknowledged. */
  settle(lent: Lent): void {
    lent.taker.membership?.close(lent);
    if (lent.stage !== 'lent') return;
    lent.stage = 'done';
    this.#finish(lent.stock, lent.number);
  }

  /**
   * Settles a message that a member has refused. A declared queue keeps it as a dead letter. If it is one already,
   * it stays with the member until the connection ends.
   */
  refuse(lent: Lent, why: string): void {
    const { declared, durable } = this.#supply;
    if (declared === null || lent.stock !== durable?.stock) return this.settle(lent);
    if (this.#hasDeadLetters) return;
    lent.taker.membership?.close(lent);
    if (lent.stage !== 'lent') return;
    lent.stage = 'done';
    this.#fails({ number: lent.number, why, isFinal: true });
  }

  /**
   * Gives the oldest available message to the next member in turn. Returns false if there is no available message or
   * no member has capacity.
   */
  deal(now: number): boolean {
    this.#dealtAt = now;
    for (let free = this.#peek(); free !== null; free = this.#peek()) {
      const { stock, queued } = free;
      if (queued.message.hasExpired(now) && !this.#hasDeadLetters) {
        if (this.#settled.length >= EXPIRED_MAX) return false;
        stock.shift(free);
        this.#expire(stock, queued.number);
        continue;
      }
      const turn = this.#turnOf(queued);
      if (turn !== null) {
        stock.shift(free);
        this.#give(free, turn);
        return true;
      }
      if (this.#able.size === 0 || this.#aside.length === ASIDE_MAX) return false;
      stock.shift(free);
      this.#setAside(free);
    }
    return false;
  }

  /** Drops these expired messages of the durable queue, unless a member has them. */
  expire(numbers: readonly number[]): void {
    const { durable } = this.#supply;
    if (durable !== null) for (const number of numbers) this.#expire(durable.stock, number);
  }

  /** Returns the operations to propose. */
  takeOps(): readonly Op[] {
    if (this.#supply.durable === null) return [];
    const { place: group } = this.#supply.durable;
    const ops: Op[] = [];
    for (const [{ clientId }, numbers] of this.#handed) ops.push({ type: 'hand', group, clientId, numbers });
    if (this.#handed.size > 0) this.#handed = new Map();
    if (this.#settled.length > 0) ops.push({ type: 'settleShared', group, numbers: this.#settled });
    if (this.#settled.length > 0) this.#settled = [];
    const { declared } = this.#supply;
    if (declared !== null)
      for (const { number, why, isFinal } of this.#failed.splice(0))
        ops.push({
          type: 'fail',
          name: declared.name,
          numbers: [number],
          why,
          isFinal,
          at: this.#dealtAt,
        });
    if (!this.#supply.isRetired) this.#bring(group, ops);
    else if (!this.isServing) ops.push({ type: 'endShared', group });
    return ops;
  }

  /** Call this when the group has a new message. */
  added(): void {
    if (this.#able.size > 0) this.#around.busy(this);
  }

  /**
   * Gives a message with QoS 0 to the next connected member that is reading. If there is none, the message is
   * dropped.
   */
  pass(message: Message): void {
    for (const [taker, consumer] of this.#attached) {
      const delivery = deliveryOf({ message, qos: 0 }, this.#supply.subscriptionOf(taker));
      if (!consumer.hasRoom(0) || !consumer.fits(delivery)) continue;
      this.#attached.delete(taker);
      this.#attached.set(taker, consumer);
      taker.pass(delivery);
      return this.#around.ready(taker);
    }
  }

  /** Sends a message that had to be settled first. `queued`: null if the message was already gone. */
  settled(lent: Lent | null, queued: Queued | null): void {
    if (lent?.stage !== 'taking') return;
    lent.endPending();
    if (queued !== null) this.#arrive(lent.taker, lent.delivery);
  }

  /** Removes the oldest message being moved from the local queue, because the durable queue has it now. */
  brought(): void {
    const number = this.#bringing.shift();
    if (number !== undefined) this.#supply.local.remove(number);
    if (this.#bringing.length === 0) this.#around.asks(this);
  }

  /** Call this when the durable queue starts to take new messages. */
  begins(): void {
    this.#freeAside();
  }

  /** Call this when the durable queue has ended. Messages that were being moved there are requeued. */
  ends(stock: Stock<Lent>): void {
    this.#freeAside();
    this.#supply.local.free(this.#bringing.map((number) => ({ number, isDup: false })));
    this.#forget(stock);
  }

  /** Forgets all unacked deliveries. Called when this server stops being active. */
  cease(): void {
    assert(!this.isServing, 'no client is connected to a server that is no longer active');
    if (this.#supply.durable !== null) this.#forget(this.#supply.durable.stock);
  }

  get #hasDeadLetters(): boolean {
    const { declared } = this.#supply;
    return declared !== null && isDeadLetters(declared.name);
  }

  #expire(stock: Stock<Lent>, number: number): void {
    if (!stock.expire(number)) return;
    const { declared } = this.#supply;
    if (declared !== null) this.#around.drops.count(declared.name, 'expired', 1);
    this.#finish(stock, number);
  }

  /** Forgets the messages dispatched from the durable queue, and the operations to propose for it. */
  #forget(stock: Stock<Lent>): void {
    for (const lent of stock.lents()) lent.endPending();
    stock.cease();
    this.#aside = [];
    this.#settled = [];
    this.#handed = new Map();
    this.#failed = [];
    this.#bringing = [];
  }

  /**
   * Counts a failure for the oldest message that a lost client had. Only that message is treated as a possible cause.
   */
  #blame(lents: readonly Returned[]): void {
    const { declared, durable } = this.#supply;
    if (declared === null || declared.terms.failuresMax === 0 || this.#hasDeadLetters) return;
    const sent = lents.filter(({ lent, wasSent }) => wasSent && lent.stock === durable?.stock);
    const number = Math.min(...sent.map(({ lent }) => lent.number));
    if (sent.length > 0)
      this.#fails({ number, why: 'the connections of its readers were lost', isFinal: false });
  }

  #fails(failure: Failure): void {
    this.#failed.push(failure);
    this.#around.asks(this);
  }

  /**
   * Returns the next member in turn that can take the message, and what it gets; null if none can take it now. Members
   * without capacity are skipped until they have capacity again.
   */
  #turnOf(queued: Queued): Turn | null {
    for (const taker of this.#able) {
      const consumer = present(this.#attached.get(taker), 'the connection of a member that may have room');
      const { qos } = this.#supply.subscriptionOf(taker);
      if (!consumer.hasRoom(qos)) {
        this.#able.delete(taker);
        taker.membership?.want(this, qos);
        continue;
      }
      const delivery = this.#deliveryFor(taker, queued);
      if (!consumer.fits(delivery)) continue;
      this.#able.delete(taker);
      this.#able.add(taker);
      return { taker, delivery };
    }
    return null;
  }

  #give({ stock, queued, isDup }: Free<Lent>, { taker, delivery }: Turn): void {
    const { number } = queued;
    const { qos } = delivery;
    taker.membership?.turn(this);
    if (qos === 1) {
      const lent = new Lent({ lender: this, taker, delivery, isDup, stage: 'lent' }, stock, number);
      stock.give(lent);
      taker.membership?.lend(lent);
      return this.#around.ready(taker);
    }
    if (stock === this.#supply.local) {
      stock.remove(number);
      return this.#arrive(taker, delivery);
    }
    const stage = qos === 2 && taker.isDurable ? 'handing' : 'taking';
    const lent = new Lent({ lender: this, taker, delivery, isDup, stage }, stock, number);
    stock.give(lent);
    if (taker.membership !== null) taker.membership.pending += 1;
    this.#around.asks(this);
    if (stage === 'taking') this.#settled.push(number);
    else {
      const numbers = this.#handed.get(taker);
      if (numbers === undefined) this.#handed.set(taker, [number]);
      else numbers.push(number);
    }
  }

  /**
   * Delivers a message that is in no queue of the group any more: with QoS 0, or with QoS 2 to a session that
   * is not durable.
   */
  #arrive(taker: Taker, delivery: Delivery): void {
    const { message, qos } = delivery;
    if (taker.consumer === null) {
      // It was never sent, so another member may get it.
      if (this.#supply.memberCount > 0) this.#supply.keep(message);
      return;
    }
    if (qos === 0) taker.owed.push(delivery);
    else taker.queue.add(message, { ...delivery, qos });
    this.#around.ready(taker);
  }

  /**
   * Handles a message that is too long for all members that have capacity. If it may fit a member that has none or
   * is disconnected, the message waits. Otherwise it is dropped. Source: MQTT 5.0 §3.1.2.11.4.
   */
  #setAside(free: Free<Lent>): void {
    const { queued } = free;
    let mayFit = this.#supply.memberCount > this.#attached.size;
    for (const [taker, consumer] of this.#attached)
      mayFit ||= consumer.fits(this.#deliveryFor(taker, queued));
    if (mayFit) this.#aside.push(free);
    else this.#finish(free.stock, queued.number);
  }

  #freeAside(): void {
    if (this.#aside.length === 0) return;
    for (const stock of new Set(this.#aside.map((free) => free.stock))) {
      const its = this.#aside.filter((free) => free.stock === stock);
      stock.free(its.map(({ queued, isDup }) => ({ number: queued.number, isDup })));
    }
    this.#aside = [];
  }

  /** Settles a message that no member will get any more. */
  #finish(stock: Stock<Lent>, number: number): void {
    if (stock !== this.#supply.durable?.stock) {
      stock.remove(number);
      return;
    }
    stock.finish(number);
    this.#settled.push(number);
    this.#around.asks(this);
  }

  /** Returns the oldest available message. Those of a retired queue come first. */
  #peek(): Free<Lent> | null {
    const { durable, isRetired, local } = this.#supply;
    const free = durable?.stock.peek() ?? null;
    return free === null && (durable === null || isRetired) ? local.peek() : free;
  }

  /**
   * Proposes to move a limited number of messages to the durable queue. The next ones follow when these are
   * committed.
   */
  #bring(group: Place, ops: Op[]): void {
    if (this.#bringing.length > 0) return;
    for (let free = this.#supply.local.peek(); free !== null; free = this.#supply.local.peek()) {
      if (this.#bringing.length === BRINGING_MAX) return;
      this.#supply.local.shift(free);
      this.#bringing.push(free.queued.number);
      ops.push({ type: 'bring', group, ...free.queued.message.content });
    }
  }

  /**
   * A dead letter is delivered without its expiry, and with QoS 1 at most, so that it stays in its queue until the
   * reader has acknowledged it.
   */
  #deliveryFor(taker: Taker, queued: Queued): Delivery {
    const subscription = this.#supply.subscriptionOf(taker);
    if (!this.#hasDeadLetters) return deliveryOf(queued, subscription);
    const { place, content } = queued.message;
    return deliveryOf({ message: new Message(place, { ...content, expiresAt: null }), qos: 1 }, subscription);
  }
}
