/**
 * Tracks the unacked deliveries of each member of a group. A message stays in the group's queue until the member has
 * settled it. If the member's connection ends first, `Dispatcher.requeueUnacked` requeues the message for redelivery.
 * Only the active server knows which member has which message. After a failover, all unsettled messages are
 * redelivered.
 *
 *     DispatchQueue ──> UnackedDelivery ──> GroupMember (an MQTT session) ──> MemberDeliveries
 *
 * Source: MQTT 5.0 §4.8.2.
 */
import type { Delivery, Marks, Passing } from '../operations/delivery.ts';
import type { Message, Qos } from '../operations/message.ts';
import type { Consumer } from './consumer.ts';
import type { Stock } from './stock.ts';

export interface Taker {
  readonly clientId: string;
  /** True if both servers know the member, so that an operation can move messages to it permanently. */
  readonly isDurable: boolean;
  /** The connection that receives the messages; null if there is none. */
  readonly consumer: Consumer | null;
  /** The messages it has; null if it was never in a group. */
  readonly membership: Membership | null;
  /** True if a connection of this server delivers from it. */
  readonly isAttached: boolean;
  /** True if it is on the list of members with something new (see ready.ts). */
  isReady: boolean;
  /** Its own messages, which are in no group's queue. */
  readonly queue: Readonly<{ add(message: Message, marks: Marks): unknown }>;
  /** Its own messages with QoS 0, kept for a client that reads slowly. */
  readonly owed: Passing[];
  /** Passes on a message with QoS 0 if the client is reading at the moment. */
  pass(passing: Passing): void;
}

/** Owns unacked deliveries: the dispatcher of a group or of a declared queue. */
export interface Lender {
  /** Adds a member that has connected. */
  attach(taker: Taker, consumer: Consumer): void;
  /** Removes a member whose connection has ended. Its messages stay unacked until `takeBack`. */
  detach(taker: Taker): void;
  /** Call this when a connected member may have capacity. */
  offer(taker: Taker): void;
  /** Settles a message that the member has acknowledged. */
  settle(lent: Lent): void;
  /** Settles a message that the member has refused. */
  refuse(lent: Lent, why: string): void;
  /** Requeues the unacked messages of a member whose connection has ended. `isLost`: it did not disconnect cleanly. */
  takeBack(lents: readonly Returned[], isLost: boolean): void;
}

/** An unacked message of a member whose connection has ended. */
export type Returned = Readonly<{ lent: Lent; wasSent: boolean }>;

/**
 * `'lent'`: with QoS 1, the message is sent without further steps. For other messages, an operation must be committed
 * first. `handing`: it moves the message to the session's own queue, for QoS 2 and a durable session. `taking`: it
 * settles the message before it is sent, for QoS 0, or for QoS 2 and a session that ends with its connection. `done`:
 * the member has settled the message, or the message is gone.
 */
type Stage = 'lent' | 'handing' | 'taking' | 'done';

/** A message that a member has, or will have when an operation is committed. */
export class Lent {
  readonly lender: Lender;
  readonly taker: Taker;
  readonly delivery: Delivery;
  /** True if it was or may have been sent before, to this member or another. */
  readonly isDup: boolean;
  stage: Stage;
  /** The queue that contains the message. */
  readonly stock: Stock<Lent>;
  readonly number: number;
  /** Its index among the member's unsettled messages; null if it has none. */
  slot: number | null = null;

  constructor(
    parts: Readonly<{ lender: Lender; taker: Taker; delivery: Delivery; isDup: boolean; stage: Stage }>,
    stock: Stock<Lent>,
    number: number,
  ) {
    this.lender = parts.lender;
    this.taker = parts.taker;
    this.delivery = parts.delivery;
    this.isDup = parts.isDup;
    this.stage = parts.stage;
    this.stock = stock;
    this.number = number;
  }

  /** Call this when the pending operation for the message is committed or has become impossible. */
  endPending(): void {
    if (this.stage !== 'handing' && this.stage !== 'taking') return;
    this.stage = 'done';
    if (this.taker.membership !== null) this.taker.membership.pending -= 1;
  }
}

/** Number of slots kept when all are empty. */
const KEPT_SLOTS = 256;

/** A member's unacked deliveries, and their owners. */
export class Membership {
  /** Ordered by when each last gave a message, most recent last. */
  readonly lenders = new Set<Lender>();
  /**
   * Owners that found no capacity for a message, with QoS 0 (`'passing'`) or higher (`'kept'`). The one waiting
   * longest comes first.
   */
  readonly #wanting = { passing: new Set<Lender>(), kept: new Set<Lender>() };
  /** Number of messages that the member gets when an operation is committed. */
  pending = 0;
  /**
   * Messages with QoS 1, sent or not, each in a slot. Slots are reused, so a message that comes and goes
   * allocates nothing (see `NumberTable`).
   */
  #open: (Lent | null)[] = [];
  #freeSlots: number[] = [];
  #waiting: Lent[] = [];

  /** Number of messages assigned but not sent yet. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Moves an owner that gives a message to the end, so that the others come first next time. */
  turn(lender: Lender): void {
    if (this.lenders.size < 2) return;
    this.lenders.delete(lender);
    this.lenders.add(lender);
  }

  /** True if an owner is waiting for the member to have capacity. */
  get isWanted(): boolean {
    return this.#wanting.passing.size + this.#wanting.kept.size > 0;
  }

  /** Registers an owner that has a message but found no capacity. */
  want(lender: Lender, granted: Qos): void {
    this.#wanting[granted === 0 ? 'passing' : 'kept'].add(lender);
  }

  /** Removes an owner that is not waiting any more. */
  unwant(lender: Lender): void {
    this.#wanting.passing.delete(lender);
    this.#wanting.kept.delete(lender);
  }

  /**
   * Removes and returns the next owner for whose message there is capacity now; null if there is none. The caller must
   * offer the capacity to it.
   */
  takeWanting(consumer: Consumer): Lender | null {
    const { passing, kept } = this.#wanting;
    for (const [lenders, granted] of [
      [kept, 1],
      [passing, 0],
    ] as const) {
      const [lender] = lenders;
      if (lender === undefined || !consumer.hasRoom(granted)) continue;
      lenders.delete(lender);
      return lender;
    }
    return null;
  }

  lend(lent: Lent): void {
    lent.slot = this.#freeSlots.pop() ?? this.#open.length;
    this.#open[lent.slot] = lent;
    this.#waiting.push(lent);
  }

  /** Returns the next message to send; null if there is none. */
  take(): Lent | null {
    return this.#waiting.shift() ?? null;
  }

  /** Frees the slot of a message that the member has settled. */
  close(lent: Lent): void {
    if (lent.slot === null || this.#open[lent.slot] !== lent) return;
    this.#open[lent.slot] = null;
    this.#freeSlots.push(lent.slot);
    lent.slot = null;
    if (this.#freeSlots.length === this.#open.length && this.#open.length > KEPT_SLOTS) {
      this.#open = [];
      this.#freeSlots = [];
    }
  }

  /** Returns the unsettled messages when the member's connection ends. */
  end(): readonly Returned[] {
    const unsent = new Set(this.#waiting);
    const open = this.#open
      .filter((lent) => lent !== null)
      .map((lent) => ({ lent, wasSent: !unsent.has(lent) }));
    for (const { lent } of open) lent.slot = null;
    this.#open = [];
    this.#freeSlots = [];
    this.#waiting = [];
    return open;
  }
}
