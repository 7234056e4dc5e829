/**
 * The in-flight window of a session, which tracks its unacknowledged messages and redelivers them after a
 * reconnect. It holds those that were sent, and those that the client received with QoS 2 but has not
 * completed. The window outlives the connection for as long as this server is active. A message's packet
 * identifier follows from its number in the session's queue, which both servers know. So a client that
 * reconnects to either server gets the message under the same identifier, without an entry in the journal.
 *
 * A message of a group is sent under a number of the same queue that was reserved for this. So a late
 * acknowledgement, on another connection or at the other server, finds either its own message or none. After
 * a takeover, the other server reserves different numbers, and the same packet identifier comes round again
 * only after 65535 numbers. Reserved numbers are left unused once half of that distance has passed. Source:
 * MQTT-2.3.1-4, MQTT-4.3.3-1, MQTT-4.4.0-1, MQTT-4.6.0-1; MQTT 5.0 §4.9; PROTOCOL.md §2 Ack.
 */
import { IntMap, required } from '../../base/index.ts';
import {
  isOverdue,
  queuedBytes,
  UnackedDelivery,
  type Delivery,
  type MessageQueue,
  type QueuedMessage,
  type Session,
} from '../broker/index.ts';
import { unexpected } from './errors.ts';
import type { ProtocolLevel } from './packet.ts';

/** Packet identifiers are 1 to 65535. Source: MQTT-2.3.1-1. */
const PACKET_IDS = 0xffff;

export const packetIdOf = (number: number): number => (number % PACKET_IDS) + 1;

/**
 * Maximum reserved at a time. Reserved numbers that are not used shorten the time until packet identifiers
 * repeat.
 */
const RESERVED_MAX = 8192;
/**
 * Minimum reserved at a time, so that a client that takes one message at a time doesn't cost an operation for
 * each.
 */
const RESERVED_MIN = 64;

/** What a window uses of a session. */
export type WindowSession = Pick<Session, 'isDurable' | 'groupDeliveries' | 'unsentFrom'> &
  Readonly<{
    qos2: Readonly<{ assignedThrough: number; releasing: Iterable<number> }>;
    queue: Pick<MessageQueue, 'from' | 'get' | 'next' | 'skip' | 'mayDeliver' | 'damagedFrom'>;
  }>;

/** The settings of one connection. */
export type WindowSettings = Readonly<{
  level: ProtocolLevel;
  /**
   * Maximum number of messages with QoS 1 and 2 in flight: this server's limit or the client's, whichever is
   * lower. Source: MQTT5-3.3.4-9.
   */
  inFlightMax: number;
  /**
   * Returns true if the packet is not longer than the client accepts. Source: MQTT5-3.1.2-24, MQTT5-3.1.2-25.
   */
  fits: (delivery: Delivery) => boolean;
  /** Returns false if this message of the session's own queue must wait for memory. */
  hasMemoryFor?: (delivery: Delivery) => boolean;
  /** Called for each message that is left out: with one that does not fit, or with null if it has expired. */
  onDropped?: (unfit: Delivery | null, number: number) => void;
}>;

/** `delivery`: has a number if it is from the session's own queue. `isDup`: the message was or may have been sent before. Source: MQTT-3.3.1-1. */
export type OutboundPublish = Readonly<{
  delivery: Delivery | QueuedMessage;
  packetId: number;
  isDup: boolean;
}>;

/** The next message has QoS 2 and can be sent once this is committed. */
export type Unassigned = Readonly<{ assignThrough: number }>;

/** What the client has settled: the number of a message in its own queue, or a message of a group. */
export type SettledMessage = number | UnackedDelivery;

/** It has no body, so that a client that does not acknowledge keeps none in memory. */
type SentMessage = Pick<QueuedMessage, 'number' | 'qos'>;
type UnackedMessage = SentMessage | UnackedDelivery;

const allFits = (): boolean => true;

/** Maximum number and size of the messages dropped at a time. */
const [DROPPED_MAX, DROPPED_BYTES_MAX] = [1_000, 8 * 1024 ** 2] as const;

export class InflightWindow {
  readonly #session: WindowSession;
  #settings: WindowSettings;
  /** Messages sent but not acknowledged, by packet identifier. */
  readonly #unacked = new IntMap<UnackedMessage>();
  /** Those of them sent only on an earlier connection, in their original order. */
  readonly #toRedeliver = new Set<number>();
  /**
   * Numbers of messages received with QoS 2 but not completed, by packet identifier, in the order of their
   * PUBRECs.
   */
  readonly #releasing = new Map<number, number>();
  /** All messages with lower numbers were sent. */
  #sentThrough = 0;
  /**
   * Messages with lower numbers may have been sent earlier, by the other server or by this one: for QoS 1,
   * and for QoS 2.
   */
  readonly #perhapsSentThrough: Readonly<Record<1 | 2, number>>;
  /** Numbers reserved for messages of groups, oldest first. */
  readonly #reserved: { next: number; readonly through: number }[] = [];
  #isReserving = false;
  #dropped: number[] = [];
  #droppedBytes = 0;

  constructor(session: WindowSession, settings: WindowSettings) {
    this.#session = session;
    this.#settings = settings;
    const { unsentFrom, qos2 } = session;
    this.#perhapsSentThrough = { 1: unsentFrom, 2: Math.min(unsentFrom, qos2.assignedThrough) };
    for (const number of session.qos2.releasing) this.#releasing.set(packetIdOf(number), number);
  }

  /**
   * Number of messages sent on this connection whose handshake is not complete, including those that wait for
   * a PUBCOMP.
   */
  get inFlight(): number {
    return this.#unacked.size - this.#toRedeliver.size + this.#releasing.size;
  }

  /** The number from which the session's own messages are sent next. Change it only while none is in flight. */
  get cursor(): number {
    return this.#sentThrough;
  }

  set cursor(number: number) {
    this.#sentThrough = number;
  }

  /**
   * Starts a connection. `next` first redelivers the messages that were sent on an earlier one and not
   * acknowledged. Messages of groups were requeued there.
   */
  begin(settings: WindowSettings): void {
    this.#settings = settings;
    this.#toRedeliver.clear();
    const queued: SentMessage[] = [];
    for (const [, unacked] of this.#unacked.entries())
      if (!(unacked instanceof UnackedDelivery)) queued.push(unacked);
    this.#unacked.clear();
    for (const unacked of queued.sort((a, b) => a.number - b.number)) {
      const packetId = packetIdOf(unacked.number);
      this.#unacked.set(packetId, unacked);
      this.#toRedeliver.add(packetId);
    }
  }

  /**
   * Ends the connection with these settings. Nothing is sent until the next one begins, and no reference to the
   * old one is kept.
   */
  end(settings: WindowSettings): void {
    // The next connection may have begun already.
    if (this.#settings === settings)
      this.#settings = { level: settings.level, inFlightMax: 0, fits: allFits };
  }

  /**
   * Returns the identifiers for which a client that has reconnected needs a PUBREL, in the order of its
   * PUBRECs. Source: MQTT-4.6.0-4.
   */
  releasing(): Iterable<number> {
    return this.#releasing.keys();
  }

  /**
   * Returns the next message to send; null if there is none or the window is full. `now`: pair time (ms).
   * Expired messages that were never sent are dropped. Call `takeDropped` afterwards.
   */
  next(now: number): OutboundPublish | Unassigned | null {
    if (this.inFlight >= this.#settings.inFlightMax) return null;
    const redelivery = this.#nextRedelivery();
    if (redelivery === 'waits') return null;
    return redelivery ?? this.#nextFromGroup() ?? this.#nextFromQueue(now);
  }

  /**
   * True if `next` stopped because it had dropped the maximum. There may be more messages to send after
   * these.
   */
  get hasDroppedMany(): boolean {
    return this.#dropped.length >= DROPPED_MAX || this.#droppedBytes >= DROPPED_BYTES_MAX;
  }

  /**
   * Returns the numbers of the messages dropped since the last call, because they had expired or were too
   * long for the client.
   */
  takeDropped(): readonly number[] {
    const dropped = this.#dropped;
    if (dropped.length > 0) this.#dropped = [];
    this.#droppedBytes = 0;
    return dropped;
  }

  /** Returns true if all of the session's own messages numbered below `through` were sent or dropped. */
  hasSent(through: number): boolean {
    // Finding the next message skips dropped numbers at the end.
    if (this.#sentThrough < through) this.#peekQueue();
    return this.#sentThrough >= through;
  }

  /** Returns true if a message of a group could be sent immediately. */
  hasCapacity(): boolean {
    const { groupDeliveries, isDurable } = this.#session;
    if (groupDeliveries === null || this.#toRedeliver.size > 0) return false;
    if (this.inFlight + groupDeliveries.waiting + groupDeliveries.pending >= this.#settings.inFlightMax)
      return false;
    return this.#peekQueue() === null && (!isDurable || this.#numbersLeft() > groupDeliveries.waiting);
  }

  /**
   * Returns how many numbers to reserve for messages of groups; 0: none. The caller proposes it and then
   * calls `reserved`.
   */
  toReserve(): number {
    const { groupDeliveries, isDurable } = this.#session;
    if (groupDeliveries === null || !isDurable || this.#isReserving) return 0;
    // Half of them last until the next ones are committed, however fast the client acknowledges.
    const count = Math.min(Math.max(2 * this.#settings.inFlightMax, RESERVED_MIN), RESERVED_MAX);
    if (this.#numbersLeft() * 2 > count) return 0;
    this.#isReserving = true;
    return count;
  }

  reserved(first: number, count: number): void {
    this.#isReserving = false;
    this.#reserved.push({ next: first, through: first + count });
  }

  /**
   * Handles a PUBACK, whatever its reason. Returns what the client has settled; null if no message is waiting
   * under this identifier.
   */
  settle(packetId: number): SettledMessage | null {
    if (this.#releasing.has(packetId))
      throw unexpected(this.#settings.level, 'MQTT-4.3.3-2', 'a PUBACK instead of a PUBCOMP');
    const unacked = this.#unacked.get(packetId);
    if (unacked === undefined) return null;
    if (!(unacked instanceof UnackedDelivery) && unacked.qos === 2)
      throw unexpected(this.#settings.level, 'MQTT-4.3.3-2', 'a PUBACK for a message with QoS 2');
    this.#forget(packetId);
    return unacked instanceof UnackedDelivery ? unacked : unacked.number;
  }

  /**
   * Handles a PUBREC. Returns the number of the message that the client has received; null if none is waiting
   * under this identifier, for example because the PUBREC is a repeat. The message will not be sent again.
   * Source: MQTT-4.3.3-1.
   */
  release(packetId: number): number | null {
    const number = this.refuse(packetId);
    if (number !== null) this.#releasing.set(packetId, number);
    return number;
  }

  /**
   * Handles a PUBREC that refuses the message. No PUBREL follows, and the identifier is free again. Source:
   * MQTT 5.0 §4.4.
   */
  refuse(packetId: number): number | null {
    const unacked = this.#unacked.get(packetId);
    if (unacked === undefined) return null;
    if (unacked instanceof UnackedDelivery || unacked.qos === 1)
      throw unexpected(this.#settings.level, 'MQTT-4.3.2-2', 'a PUBREC for a message with QoS 1');
    this.#forget(packetId);
    return unacked.number;
  }

  /**
   * Handles a PUBCOMP. Returns the number of the completed message; null if none is waiting under this
   * identifier.
   */
  complete(packetId: number): number | null {
    if (this.#unacked.has(packetId))
      throw unexpected(this.#settings.level, 'MQTT-4.3.3-2', 'a PUBCOMP without a PUBREC');
    const number = this.#releasing.get(packetId);
    if (number === undefined) return null;
    this.#releasing.delete(packetId);
    return number;
  }

  /**
   * Returns the next message to redeliver, even if it has expired. Source: MQTT5-4.4.0-1, MQTT5-4.3.3-7.
   */
  #nextRedelivery(): OutboundPublish | 'waits' | null {
    if (this.#toRedeliver.size === 0) return null;
    for (const packetId of this.#toRedeliver) {
      const unacked = required(this.#unacked.get(packetId), 'a message to send again');
      const { queue } = this.#session;
      const queued = unacked instanceof UnackedDelivery ? null : queue.get(unacked.number);
      // A damaged message may be repaired. The cursor has passed it, so nothing else would send it again.
      if (queued === null ? unacked.number >= queue.damagedFrom : !queue.mayDeliver(queued)) return null;
      if (queued === null) {
        // It was dropped from a full queue in the meantime, or given up.
        this.#forget(packetId);
      } else if (this.#settings.fits(queued)) {
        if (this.#settings.hasMemoryFor?.(queued) === false) return 'waits';
        this.#toRedeliver.delete(packetId);
        return { delivery: queued, packetId, isDup: true };
      } else {
        this.#forget(packetId);
        this.#dropped.push(unacked.number);
        this.#settings.onDropped?.(queued, unacked.number);
      }
    }
    return null;
  }

  #nextFromGroup(): OutboundPublish | null {
    const { groupDeliveries } = this.#session;
    if (groupDeliveries === null || groupDeliveries.waiting === 0) return null;
    const packetId = this.#takeReserved();
    const assigned = packetId === null ? null : groupDeliveries.take();
    if (packetId === null || assigned === null) return null;
    this.#unacked.set(packetId, assigned);
    return { delivery: assigned.takeDelivery(), packetId, isDup: assigned.isRedelivery };
  }

  #nextFromQueue(now: number): OutboundPublish | Unassigned | null {
    let queued = this.#peekQueue();
    while (queued !== null && this.#mustDrop(queued, now)) {
      // Up to a million messages may have expired. `hasDroppedMany` tells the caller to ask again.
      if (this.hasDroppedMany) return null;
      this.#droppedBytes += queuedBytes(queued);
      this.#dropped.push(queued.number);
      this.#settings.onDropped?.(this.#hasExpired(queued, now) ? null : queued, queued.number);
      this.#sentThrough = queued.number + 1;
      queued = this.#peekQueue();
    }
    if (queued === null) return null;
    const { number, qos } = queued;
    const packetId = packetIdOf(number);
    // The identifier is still in use after 65535 messages, so nothing more is sent until it is acknowledged.
    if (!this.#isFree(packetId)) return null;
    // One entry covers as many messages as the window holds, instead of one entry for each.
    if (qos === 2 && this.#session.isDurable && number >= this.#session.qos2.assignedThrough)
      return { assignThrough: number + this.#settings.inFlightMax };
    if (this.#settings.hasMemoryFor?.(queued) === false) return null;
    this.#sentThrough = number + 1;
    this.#unacked.set(packetId, { number, qos });
    return { delivery: queued, packetId, isDup: number < this.#perhapsSentThrough[qos] };
  }

  /** Returns the next message of the session's own queue. */
  #peekQueue(): QueuedMessage | null {
    const { queue } = this.#session;
    const queued = queue.from(this.#sentThrough);
    if (queued !== null) return queue.mayDeliver(queued) ? queued : null;
    // Skips the dropped numbers from now on.
    if (queue.damagedFrom === Infinity) this.#sentThrough = queue.next;
    return null;
  }

  /** Returns true if the message must be dropped. Source: MQTT-3.3.2-5, MQTT5-3.1.2-25, MQTT5-4.3.3-7. */
  #mustDrop(queued: QueuedMessage, now: number): boolean {
    return this.#hasExpired(queued, now) || !this.#settings.fits(queued);
  }

  #hasExpired(queued: QueuedMessage, now: number): boolean {
    const mayExpire = queued.qos !== 2 || queued.number >= this.#perhapsSentThrough[2];
    return mayExpire && isOverdue(queued, 'expiresAt', now);
  }

  /**
   * Returns the packet identifier of the next number for a message of a group; null if numbers must be
   * reserved first.
   */
  #takeReserved(): number | null {
    const { queue, isDurable } = this.#session;
    // No other server needs to know this number. There is always a free one, because fewer messages than that are
    // in flight.
    if (!isDurable) {
      for (;;) {
        const packetId = packetIdOf(queue.skip(1));
        if (this.#isFree(packetId)) return packetId;
      }
    }
    while (this.#numbersLeft() > 0) {
      const piece = required(this.#reserved[0], 'a piece of the reserved numbers');
      const packetId = packetIdOf(piece.next);
      piece.next += 1;
      if (this.#isFree(packetId)) return packetId;
    }
    return null;
  }

  #numbersLeft(): number {
    const pieces = this.#reserved;
    const oldest = this.#session.queue.next - PACKET_IDS / 2;
    for (let first = pieces[0]; first !== undefined; first = pieces[0]) {
      if (first.next < first.through && first.next >= oldest) break;
      pieces.shift();
    }
    let left = 0;
    for (const { next, through } of pieces) left += through - next;
    return left;
  }

  #isFree(packetId: number): boolean {
    return !this.#unacked.has(packetId) && !this.#releasing.has(packetId);
  }

  #forget(packetId: number): void {
    this.#unacked.delete(packetId);
    this.#toRedeliver.delete(packetId);
  }
}
