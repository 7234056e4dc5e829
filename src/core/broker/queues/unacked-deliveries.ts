/**
 * Tracks the unacked deliveries of each member of a group. A message stays in the group's queue until the member has
 * settled it. If the member's connection ends first, the message is requeued (see redelivery.ts).
 * Only the active server knows which member has which message. After a failover, all unsettled messages are
 * redelivered.
 *
 *     DispatchQueue ──> UnackedDelivery ──> GroupMember (a session or a consumer) ──> MemberDeliveries
 *
 * Source: MQTT 5.0 §4.8.2.
 */
import { assert, required } from '../../../base/index.ts';
import { type Delivery, type DeliveryFlags, NO_IDS, type TransientDelivery } from '../operations/delivery.ts';
import { Message, NO_OP_ID, NO_PROPERTIES, type Qos } from '../operations/message.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import type { NoteKind } from '../operations/trail-notes.ts';
import type { Consumer } from './consumer-capacity.ts';
import type { DispatchQueue } from './dispatch-queue.ts';
import type { ConsumerCounters } from './queue-counters.ts';
import { changeStage, type DeliveryStage } from './stages.ts';

export interface GroupMember {
  readonly clientId: string;
  /** True if both servers know the member, so that an operation can move messages to it permanently. */
  readonly isDurable: boolean;
  /** See `ConsumerOptions`. */
  readonly isExclusive?: boolean;
  readonly expectsOrder?: boolean;
  /** The connection that receives the messages; null if there is none. */
  consumer: Consumer | null;
  /** The messages it has; null if it was never in a group. */
  groupDeliveries: MemberDeliveries | null;
  /** The limits for a group's queue that this member asks for. */
  readonly bounds?: QueueBounds;
  /** Delivers what is new, for a member that has no connection of its own. */
  readonly onReady?: () => void;
  /** True if a connection of this server delivers from it. */
  readonly isAttached: boolean;
  /** True if it is on the list of members with something new (see ready-members.ts). */
  isReady: boolean;
  /** True if a local queue that it reads has overflowed. It gets nothing more, and its connection must end. */
  hasOverflowed: boolean;
  /** Its own messages, which are in no group's queue. */
  readonly queue: Readonly<{ add(message: Message, flags: DeliveryFlags): unknown }>;
  /** Its own messages with QoS 0, kept for a client that reads slowly. */
  readonly pendingQos0: TransientDelivery[];
  /** Passes on a message with QoS 0 if the client is reading at the moment. */
  sendTransient(transient: TransientDelivery): void;
}

/**
 * Whose fault a failure is. `own`: that of the message. `shared`: that of one of several messages (see last-attempts.ts).
 * `none`: the server has held up the program's work, so the message is only marked as a redelivery. `refused`: the same,
 * and the reason is that of a refusal, for the status.
 */
export type Fault = 'own' | 'shared' | 'none' | 'refused';

/**
 * Which of a lost connection's consumers with unacked messages this is: the `only` one, the `first` of several to get
 * its message, or a `later` one.
 */
export type LostConsumer = 'only' | 'first' | 'later';

/**
 * `retriable`: the client has given up on the message, so the setting `rejectedRetries` applies. `discard`: it wants no dead
 * letter, and the caller counts the drop.
 */
export type RejectionKind = 'final' | 'retriable' | 'discard';

/** Owns unacked deliveries: the dispatcher of a group or of a declared queue. */
export interface DeliveryOwner {
  /** Number of its messages that no member has. */
  readonly undelivered: number;
  /** Call this when a message that waited for a commit no longer uses the member's capacity. */
  onPendingEnded(member: GroupMember): void;
  /** Adds a member that has connected. */
  attach(member: GroupMember, consumer: Consumer): void;
  /** Removes a member whose connection has ended. Its messages stay unacked until `requeueUnacked`. */
  detach(member: GroupMember): void;
  /** Call this when a connected member may have capacity. */
  offer(member: GroupMember): void;
  /** Adds to the trail, if there is one and the message is stored. */
  note(kind: NoteKind, unacked: UnackedDelivery, why?: string): void;
  /** Settles a message that the member has acknowledged. */
  settle(unacked: UnackedDelivery): void;
  /**
   * Settles a message that the member has refused. A declared queue keeps it as a dead letter. If it is one already,
   * it stays with the member until the connection ends.
   */
  refuse(unacked: UnackedDelivery, why: string, annotations?: Uint8Array, kind?: RejectionKind): void;
  /** Settles a message that has expired at the member. A dead letter stays, as with `refuse`. */
  expire(unacked: UnackedDelivery): void;
  /**
   * Requeues a message that a connected member has given back. It keeps its position. `why`: how it failed. That is
   * counted in a declared queue, and marks it as a redelivery. Null: the client has not used it.
   */
  requeue(unacked: UnackedDelivery, why: string | null, annotations?: Uint8Array, fault?: Fault): void;
  /** Requeues the unacked messages of a member whose connection has ended. `isLost`: it did not disconnect cleanly. */
  requeueUnacked(deliveries: readonly RequeuedDelivery[], isLost: boolean, which?: LostConsumer): void;
}

/** An unacked message of a member whose connection has ended. */
export type RequeuedDelivery = Readonly<{ unacked: UnackedDelivery; wasSent: boolean }>;

/** Replaces a delivery that was taken, so that a consumer with much credit does not keep its messages in memory. */
const TAKEN: Delivery = {
  message: new Message(NO_OP_ID, {
    address: '',
    payload: NO_PROPERTIES,
    qos: 1,
    isRetained: false,
    properties: NO_PROPERTIES,
    expiresAt: null,
  }),
  qos: 1,
  isRetained: false,
  ids: NO_IDS,
};

/** The number of a message that is not stored. */
export const NO_NUMBER = -1;

/** One delivery of a message to a member. While the message is queued, the delivery's stage is that of the message. */
export class UnackedDelivery {
  readonly owner: DeliveryOwner;
  readonly member: GroupMember;
  delivery: Delivery;
  /** The size of the message, also after `takeDelivery`. */
  readonly bytes: number;
  /** True if it was or may have been sent before, to this member or another. */
  readonly isRedelivery: boolean;
  /** The queue that contains the message, or that will store it. */
  readonly source: DispatchQueue<UnackedDelivery>;
  number: number;
  /** Its index among the member's unsettled messages; null if it has none. */
  slot: number | null = null;
  /** Rises with each message that any member is given. */
  order = 0;
  counters: ConsumerCounters | undefined = undefined;
  /** Called once, when the member no longer holds the message. */
  onReleased: (() => void) | null = null;
  #stage: DeliveryStage;
  /** A message that was delivered directly and is not stored, with what must happen once it is. */
  #unstored: { readonly message: Message; outcome: (() => void) | null } | null;

  constructor(
    fields: Readonly<{
      owner: DeliveryOwner;
      member: GroupMember;
      delivery: Delivery;
      isRedelivery: boolean;
      stage: 'direct' | 'lent' | 'handing' | 'taking';
    }>,
    source: DispatchQueue<UnackedDelivery>,
    number = NO_NUMBER,
  ) {
    const { message } = fields.delivery;
    this.owner = fields.owner;
    this.member = fields.member;
    this.delivery = fields.delivery;
    this.bytes = message.bytes;
    this.isRedelivery = fields.isRedelivery;
    this.#stage = fields.stage;
    this.#unstored = fields.stage === 'direct' ? { message, outcome: null } : null;
    this.source = source;
    this.number = number;
  }

  get stage(): DeliveryStage {
    return this.#stage;
  }

  /** True if the member has the message, and may give it an outcome. */
  get isHeld(): boolean {
    return this.#stage === 'lent' || this.#stage === 'direct';
  }

  get wasSent(): boolean {
    return this.delivery === TAKEN;
  }

  /** True if the member has given the message an outcome, or has lost it. */
  get hasEnded(): boolean {
    return this.#stage === 'returning' || this.#stage === 'leaving' || this.#stage === 'done';
  }

  /** The message, from its direct delivery until it is stored; otherwise null. */
  get unstored(): Message | null {
    return this.#unstored?.message ?? null;
  }

  /** False if the message is gone, or has been requeued. */
  get isQueued(): boolean {
    return this.#unstored !== null || this.source.unackedOf(this.number) === this;
  }

  advance(to: DeliveryStage): void {
    this.#stage = changeStage(this.#stage, to);
    if (this.hasEnded) this.member.groupDeliveries?.acknowledge(this);
    const { onReleased } = this;
    if (onReleased === null || this.isHeld) return;
    this.onReleased = null;
    onReleased();
  }

  /** Takes the delivery out of its transaction, so that it can have an outcome of its own. */
  leaveTransaction(): void {
    this.advance(this.#unstored === null ? 'lent' : 'direct');
  }

  /** Ends the delivery, and makes the message available again unless it is gone. */
  requeue(isRedelivery: boolean): void {
    assert(this.#unstored === null, 'only a stored message can be available');
    this.advance('done');
    if (!this.isQueued) return;
    if (this.isRedelivery) this.source.markCounted(this.number);
    this.source.requeue([{ number: this.number, isRedelivery }]);
  }

  /** Calls `outcome` when the message has its number in the queue, or is gone. */
  whenStored(outcome: () => void): void {
    if (this.#unstored === null) return outcome();
    assert(this.hasEnded && this.#unstored.outcome === null, 'a delivery has one outcome');
    this.#unstored.outcome = outcome;
  }

  /** Call this when a message that was delivered directly has been stored. Without `number`, it never will be. */
  onStored(number = NO_NUMBER): void {
    const { outcome } = required(this.#unstored, 'a message that is not stored');
    this.#unstored = null;
    this.number = number;
    if (this.#stage === 'direct') this.advance('lent');
    if (number !== NO_NUMBER) this.source.markUnacked(this);
    if (this.wasSent) this.owner.note('delivered', this, 'before it was stored');
    outcome?.();
  }

  /** Returns the delivery for sending, once. */
  takeDelivery(): Delivery {
    const { delivery } = this;
    this.delivery = TAKEN;
    this.owner.note('delivered', this);
    return delivery;
  }

  /** Call this when the pending operation for the message is committed or has become impossible. */
  endPending(): void {
    if (this.#stage !== 'handing' && this.#stage !== 'taking') return;
    this.advance('done');
    if (this.member.groupDeliveries !== null) this.member.groupDeliveries.pending -= 1;
    this.owner.onPendingEnded(this.member);
  }
}

/** Number of slots kept when all are empty. */
const KEPT_SLOTS = 256;

/** The last `UnackedDelivery.order`. Members share it, because a connection can have several. */
let lastOrder = 0;

/** A member's unacked deliveries, and their owners. */
export class MemberDeliveries {
  /** Ordered by when each last gave a message, most recent last. */
  readonly owners = new Set<DeliveryOwner>();
  /**
   * Owners that found no capacity for a message, with QoS 0 (`'passing'`) or higher (`'kept'`). The one waiting
   * longest comes first.
   */
  readonly #blocked = { passing: new Set<DeliveryOwner>(), kept: new Set<DeliveryOwner>() };
  /** Number of messages that the member gets when an operation is committed. */
  pending = 0;
  /**
   * Messages with QoS 1, sent or not, each in a slot. Slots are reused, so a message that comes and goes
   * allocates nothing (see `IntMap`).
   */
  #slots: (UnackedDelivery | null)[] = [];
  #freeSlots: number[] = [];
  #waiting: UnackedDelivery[] = [];
  /** Messages up to this order were with the member when it last gave one back. */
  #prefetchedThrough = 0;

  /** Number of messages with QoS 1 that the member has, sent or not. */
  get unsettled(): number {
    return this.#slots.length - this.#freeSlots.length;
  }

  /** The one of them that it has had longest; null if there is none. Visits all. */
  get oldest(): UnackedDelivery | null {
    return this.#slots.reduce((a, b) => (b !== null && b.order < (a?.order ?? Infinity) ? b : a), null);
  }

  /** Call this when the member gives a message back. Returns false if it was prefetched behind another such message. */
  noteGivenBack({ order }: UnackedDelivery): boolean {
    if (order <= this.#prefetchedThrough) return false;
    this.#prefetchedThrough = lastOrder;
    return true;
  }

  /** Number of messages assigned but not sent yet. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Moves an owner that gives a message to the end, so that the others come first next time. */
  rotate(owner: DeliveryOwner): void {
    if (this.owners.size < 2) return;
    this.owners.delete(owner);
    this.owners.add(owner);
  }

  /** True if an owner is waiting for the member to have capacity. */
  get hasBlockedOwners(): boolean {
    return this.#blocked.passing.size + this.#blocked.kept.size > 0;
  }

  /** Number of messages at the owner that has waited longest for the member's capacity. */
  get undelivered(): number {
    if (!this.hasBlockedOwners) return 0;
    const { kept, passing } = this.#blocked;
    const [owner] = kept.size > 0 ? kept : passing;
    return owner?.undelivered ?? 0;
  }

  /** Registers an owner that has a message but found no capacity. */
  addBlocked(owner: DeliveryOwner, granted: Qos): void {
    this.#blocked[granted === 0 ? 'passing' : 'kept'].add(owner);
  }

  /** Removes an owner that is not waiting any more. */
  removeBlocked(owner: DeliveryOwner): void {
    this.#blocked.passing.delete(owner);
    this.#blocked.kept.delete(owner);
  }

  /**
   * Removes and returns the next owner for whose message there is capacity now; null if there is none. The caller must
   * offer the capacity to it.
   */
  takeUnblocked(consumer: Consumer): DeliveryOwner | null {
    const { passing, kept } = this.#blocked;
    for (const [owners, granted] of [
      [kept, 1],
      [passing, 0],
    ] as const) {
      const [owner] = owners;
      if (owner === undefined || !consumer.hasCapacity(granted)) continue;
      owners.delete(owner);
      return owner;
    }
    return null;
  }

  assign(unacked: UnackedDelivery): void {
    unacked.order = lastOrder += 1;
    unacked.slot = this.#freeSlots.pop() ?? this.#slots.length;
    this.#slots[unacked.slot] = unacked;
    this.#waiting.push(unacked);
  }

  /** Returns the next message to send; null if there is none. */
  take(): UnackedDelivery | null {
    return this.#waiting.shift() ?? null;
  }

  /** Returns the messages that are not sent yet, except for the first `count`. */
  takeExcess(count: number): readonly UnackedDelivery[] {
    return this.#waiting.splice(Math.max(0, count));
  }

  /** Frees the slot of a message that the member has settled. */
  acknowledge(unacked: UnackedDelivery): void {
    if (unacked.slot === null || this.#slots[unacked.slot] !== unacked) return;
    this.#slots[unacked.slot] = null;
    this.#freeSlots.push(unacked.slot);
    if (unacked.counters !== undefined) unacked.counters.unacked -= 1;
    unacked.slot = null;
    if (this.#freeSlots.length === this.#slots.length && this.#slots.length > KEPT_SLOTS) {
      this.#slots = [];
      this.#freeSlots = [];
    }
  }

  /** Returns the unsettled messages when the member's connection ends. */
  takeUnacked(): readonly RequeuedDelivery[] {
    const unsent = new Set(this.#waiting);
    const remaining = this.#slots
      .filter((unacked) => unacked !== null)
      .map((unacked) => ({ unacked, wasSent: !unsent.has(unacked) }));
    for (const { unacked } of remaining) unacked.slot = null;
    this.#slots = [];
    this.#freeSlots = [];
    this.#waiting = [];
    return remaining;
  }
}
