/**
 * The unacknowledged deliveries of one consumer, and which of them its client means. An acknowledgement names only its first
 * and last message and their number. Between them lies what this connection has delivered in between, whatever the IDs are.
 * But the client may have taken them in another order, by their priority or from an earlier connection. A message that its
 * program has not seen must never be taken for one of these, so one in doubt stays.
 */
import type { UnackedDelivery } from '../../../core/broker/index.ts';
import { ACK, isSameMessage, type CommandOf, type MessageId } from '../../../core/openwire/index.ts';

export type Delivery = {
  readonly id: MessageId;
  /** Its place among the consumer's deliveries. */
  readonly order: number;
  readonly priority: number;
  /** An earlier connection may have delivered it. */
  readonly isRedelivery: boolean;
  /** Null for a browser. */
  readonly unacked: UnackedDelivery | null;
  /** The program is known to have had it. */
  isSeen: boolean;
  /** An acknowledgement may have meant it. */
  isInDoubt: boolean;
  /** The client may still list it as consumed, without having learnt that its transaction was rolled back. */
  mayBeHidden: boolean;
  /** The open transaction that has acknowledged it. */
  transaction: object | null;
};

type Ack = CommandOf<'MessageAck'>;
/** `isComplete`: the acknowledgement means no others. */
type Named = Readonly<{ named: readonly Delivery[]; isComplete: boolean }>;

export class Deliveries {
  /** By their `brokerSequenceId`, in the order of delivery. */
  readonly all = new Map<number, Delivery>();
  /** Those that no acknowledgement has named yet. They count against the prefetch. */
  readonly prefetched = new Set<Delivery>();
  readonly #onSearch: (deliveries: number) => void;
  readonly #isReplayed: boolean;
  #count = 0;
  /** The latest delivery that the program has acknowledged. */
  #furthest: Delivery | null = null;

  /** `isReplayed`: the consumer may have had messages on an earlier connection. */
  constructor(isReplayed: boolean, onSearch: (deliveries: number) => void) {
    this.#isReplayed = isReplayed;
    this.#onSearch = onSearch;
  }

  add({
    id,
    priority,
    isRedelivery,
    unacked,
  }: Pick<Delivery, 'id' | 'priority' | 'isRedelivery' | 'unacked'>): void {
    const delivery = {
      order: (this.#count += 1),
      isSeen: false,
      isInDoubt: false,
      mayBeHidden: false,
      transaction: null,
      id,
      priority,
      isRedelivery,
      unacked,
    };
    this.all.set(delivery.id.brokerSequence, delivery);
    this.prefetched.add(delivery);
  }

  /** `isAcknowledged`: the program has had it, and is done with it. */
  delete(delivery: Delivery, isAcknowledged = false): void {
    this.all.delete(delivery.id.brokerSequence);
    this.prefetched.delete(delivery);
    if (isAcknowledged && delivery.order > (this.#furthest?.order ?? 0)) this.#furthest = delivery;
  }

  /** True if the consumer may have had this message before its client has reconnected. */
  mayBeFromEarlierConnection(id: MessageId | null): boolean {
    return this.#isReplayed && this.#find(id)?.isRedelivery === true;
  }

  /** Call this if the client may list these messages as consumed, although no open transaction has them. */
  markHidden({ first, last }: Ack): void {
    // A later range starts where this one does.
    for (const delivery of [this.#find(first), this.#find(last)])
      if (delivery !== null) delivery.mayBeHidden = true;
  }

  /** Takes the deliveries that it names, and all earlier ones, out of the prefetch. A browser is then done with them. */
  passThrough({ ackType, first, last, count }: Ack): void {
    const [from, to] = [this.#find(first), this.#find(last)];
    const end = Math.max(from?.order ?? 0, to?.order ?? 0);
    // A message that the client has tried again stands for later ones, which it has not reported.
    let left = ackType === ACK.delivered && to !== null && !this.prefetched.has(to) ? count : 0;
    for (const delivery of this.prefetched) {
      if ((left -= 1) < 0 && delivery.order > end) return;
      if (delivery.unacked === null) this.delete(delivery);
      else this.prefetched.delete(delivery);
    }
  }

  /** Returns the deliveries that are certainly meant. */
  namedBy(ack: Ack): Named {
    const { ackType, first, last, count } = ack;
    const to = this.#find(last);
    if (ackType === ACK.individual || count === 1) return { named: to ? [to] : [], isComplete: to !== null };
    const from = this.#find(first);
    const ends = [...new Set([from, to])].filter((one) => one !== null);
    const named = (to && this.#rangeOf(from, to, count)) ?? ends;
    // What stays must not hold up later messages.
    if (named.length !== count) this.passThrough(ack);
    return { named, isComplete: named.length === count };
  }

  /**
   * For a consumer that closes: returns the deliveries that its program has seen, and the order of the last other one that it
   * may have seen, or 0. `lastSeen`: the `brokerSequenceId` of its last message or, unless `isAlone`, the highest of several consumers.
   */
  seenThrough(lastSeen: number, isAlone: boolean): Readonly<{ seen: Delivery[]; doubtEnd: number }> {
    const open = [...this.all.values()].filter(({ transaction }) => transaction === null);
    const [last, furthest] = [this.all.get(lastSeen), this.#furthest];
    // The client may mean the delivery of an earlier connection.
    const isOwn = (one: Delivery | null | undefined): one is Delivery =>
      !!one && !(this.#isReplayed && one.isRedelivery);
    // If an acknowledgement has named the last one, it has named all that the program has had.
    const isListed = last?.isSeen === true;
    const isSeen = (one: Delivery): boolean =>
      one.isSeen ||
      (!isListed &&
        ((isOwn(last) && one.order <= last.order) || (isOwn(furthest) && comesBefore(one, furthest))));
    const candidate =
      last ?? (isAlone ? undefined : open.findLast(({ id }) => id.brokerSequence <= lastSeen));
    const end = Math.max(isListed ? 0 : (candidate?.order ?? 0), furthest?.order ?? 0);
    return {
      seen: open.filter(isSeen),
      doubtEnd: open.findLast((one) => one.order <= end && !isSeen(one))?.order ?? 0,
    };
  }

  /** Returns null if only the ends are certain. `from`: null if it is not named, or not here. */
  #rangeOf(from: Delivery | null, to: Delivery, count: number): Delivery[] | null {
    const earlier: Delivery[] = [];
    for (const delivery of this.all.values()) {
      if (delivery.order > to.order) break;
      earlier.push(delivery);
    }
    this.#onSearch(earlier.length);
    const start = from?.order ?? 0;
    const range = earlier.filter(({ order }) => order >= start);
    // The first acknowledgement after a failover can be from before it. It can't mean a message that was never delivered then.
    if (this.#isReplayed && this.#furthest === null && to.isRedelivery) {
      if (range.length === count && range.every(({ isRedelivery }) => isRedelivery)) return range;
      for (const delivery of range) delivery.isInDoubt = true;
      return null;
    }
    const isOvertaken = (one: Delivery): boolean =>
      from !== null && one.order < start && one.priority < from.priority && !one.isSeen && !one.isInDoubt;
    if (range.length === count && !earlier.some(isOvertaken)) return range;
    if (from !== null && this.all.size === count) return [...this.all.values()];
    const before = earlier.filter((one) => (one.order >= start || isOvertaken(one)) && comesBefore(one, to));
    const certain = new Set([...(from === null ? [] : [from]), ...before, to]);
    return certain.size <= count ? [...certain] : null;
  }

  /** An earlier release has given the message another `brokerSequenceId`. */
  #find(id: MessageId | null): Delivery | null {
    if (id === null) return null;
    const found = this.all.get(id.brokerSequence);
    if (found !== undefined && isSameMessage(found.id, id)) return found;
    if (!this.#isReplayed) return null;
    this.#onSearch(this.all.size);
    for (const delivery of this.all.values()) if (isSameMessage(delivery.id, id)) return delivery;
    return null;
  }
}

/** Returns true if the program gets `a` before `b`, whether or not its client sorts by priority. */
const comesBefore = (a: Delivery, b: Delivery): boolean => a.order < b.order && a.priority >= b.priority;
