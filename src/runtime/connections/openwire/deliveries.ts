/**
 * The unacknowledged deliveries of one consumer, and which of them an acknowledgement names. It names only its first and
 * last message and their number. After a failover, a client can name them as an earlier connection has delivered them,
 * with other messages in between. A message that its program has not seen must never be taken for one of these.
 */
import type { UnackedDelivery } from '../../../core/broker/index.ts';
import { ACK, idText, type CommandOf, type MessageId } from '../../../core/openwire/index.ts';

export type Delivery = {
  readonly id: MessageId;
  /** Null for a browser. */
  readonly unacked: UnackedDelivery | null;
  /** The program is known to have had it. */
  isSeen: boolean;
  /** An open transaction has acknowledged it. */
  isTransacted: boolean;
};

const isSameMessage = (a: MessageId, b: MessageId): boolean =>
  a.sequence === b.sequence && idText(a) === idText(b);

export class Deliveries {
  /** By their `brokerSequenceId`, the oldest first. */
  readonly all = new Map<number, Delivery>();
  /** Those that no acknowledgement has named yet. They count against the prefetch. */
  readonly prefetched = new Set<Delivery>();
  readonly #onSearch: (deliveries: number) => void;
  #firstSequence = Infinity;

  constructor(onSearch: (deliveries: number) => void) {
    this.#onSearch = onSearch;
  }

  add(id: MessageId, unacked: UnackedDelivery | null): void {
    const delivery = { id, unacked, isSeen: false, isTransacted: false };
    this.#firstSequence = Math.min(this.#firstSequence, id.brokerSequence);
    if (unacked !== null) this.all.set(id.brokerSequence, delivery);
    this.prefetched.add(delivery);
  }

  delete(delivery: Delivery): void {
    this.all.delete(delivery.id.brokerSequence);
    this.prefetched.delete(delivery);
  }

  /** Takes this delivery and all earlier ones out of the prefetch. */
  passThrough(last: MessageId): void {
    const { brokerSequence } = this.#find(last)?.id ?? last;
    for (const delivery of this.prefetched) {
      if (delivery.id.brokerSequence > brokerSequence) return;
      this.prefetched.delete(delivery);
    }
  }

  /** Returns the deliveries that are certainly meant. `isComplete`: it means no others. */
  namedBy({
    ackType,
    first,
    last,
    count,
    transactionId,
  }: CommandOf<'MessageAck'>): Readonly<{ named: readonly Delivery[]; isComplete: boolean }> {
    const to = last && this.#find(last);
    if (last === null || ackType === ACK.individual || count === 1)
      return { named: to ? [to] : [], isComplete: to !== null };
    const from = first && this.#find(first);
    const [start, end] = [(from?.id ?? first)?.brokerSequence ?? 0, (to?.id ?? last).brokerSequence];
    const range: Delivery[] = [];
    for (const [sequence, delivery] of this.all) {
      if (sequence > end) break;
      if (sequence >= start) range.push(delivery);
    }
    this.#onSearch(this.all.size);
    const isOwn = Math.min((first ?? last).brokerSequence, last.brokerSequence) >= this.#firstSequence;
    // Before it ends a transaction, the client checks that all its messages were delivered again.
    const isChecked = transactionId !== null || ackType !== ACK.standard;
    const isExact =
      to !== null && (first === null || from !== null) && range.length === count && (isOwn || isChecked);
    if (isExact || (isOwn && start <= end && range.length < count && transactionId === null))
      return { named: range, isComplete: true };
    const ends = [...new Set([from, to])].filter((one) => one !== null);
    return { named: ends, isComplete: ends.length === count };
  }

  #find(id: MessageId): Delivery | null {
    const found = this.all.get(id.brokerSequence);
    if (found !== undefined && isSameMessage(found.id, id)) return found;
    this.#onSearch(this.all.size);
    for (const delivery of this.all.values()) if (isSameMessage(delivery.id, id)) return delivery;
    return null;
  }
}
