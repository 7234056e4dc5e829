/** Chooses the member that gets a message: the next in turn that has capacity for it, and is not held up. */
import { isRoutedAddress, required } from '../../../base/index.ts';
import { type Delivery, deliveryOf, type QueuedMessage } from '../operations/delivery.ts';
import { Message } from '../operations/message.ts';
import { asQueued } from '../operations/publication.ts';
import type { ConnectedMembers } from './connected-members.ts';
import type { DispatchedQueue } from './dispatched-queue.ts';
import { LastAttempts } from './last-attempts.ts';
import { PrefetchCounts } from './prefetch-counts.ts';
import type { Selection } from './selection.ts';
import type { DeliveryOwner, GroupMember, UnackedDelivery } from './unacked-deliveries.ts';

/** The member whose turn it is, and what it gets. */
export type Assignment = Readonly<{ member: GroupMember; delivery: Delivery }>;

export class MemberTurns {
  /** Null until the queue has had a suspect. */
  lastAttempts: LastAttempts | null = null;
  readonly #owner: DeliveryOwner;
  readonly #queue: DispatchedQueue;
  readonly #members: ConnectedMembers;
  /** Null until a message was given out under the setting `prefetchMax`. */
  #prefetched: PrefetchCounts | null = null;

  constructor(owner: DeliveryOwner, queue: DispatchedQueue, members: ConnectedMembers) {
    this.#owner = owner;
    this.#queue = queue;
    this.#members = members;
  }

  /** Returns true if the member could take a message now. */
  hasCapacity(member: GroupMember): boolean {
    const { qos } = this.#queue.subscriptionOf(member);
    return member.consumer?.hasCapacity(qos) === true && !this.#isAtPrefetchMax(member);
  }

  #isAtPrefetchMax(member: GroupMember): boolean {
    const count = this.#prefetched?.of(member) ?? 0;
    return count > 0 && count >= (this.#queue.policy.prefetchMax || Infinity);
  }

  /** Returns true if the member gets nothing more until it settles messages, whatever its credit. */
  isHeldUp(member: GroupMember): boolean {
    return this.lastAttempts?.holdsUp(member) === true || this.#isAtPrefetchMax(member);
  }

  /** Counts the delivery for the setting `prefetchMax`. */
  onLent(unacked: UnackedDelivery): void {
    const queue = this.#queue;
    if (
      unacked.member.consumer?.obeysPrefetchMax === true &&
      queue.declared !== null &&
      queue.policy.prefetchMax > 0
    )
      (this.#prefetched ??= new PrefetchCounts((one) => this.#owner.offer(one))).add(unacked);
  }

  /**
   * Returns the next member in turn that can take the message, and what it gets; null if none can take it now. Members
   * without capacity are skipped until they have capacity again. `owner`: no other member may take it.
   */
  next(
    { candidates }: Selection,
    queued: Pick<QueuedMessage, 'message' | 'qos'>,
    owner: object | null,
    isSuspect: boolean,
    now: number,
  ): Assignment | null {
    for (const member of candidates) {
      if (owner !== null && member !== owner) continue;
      const consumer = required(
        this.#members.all.get(member),
        'the connection of a member that may have capacity',
      );
      const { qos } = this.#queue.subscriptionOf(member);
      if (!consumer.hasCapacity(qos)) {
        candidates.delete(member);
        member.groupDeliveries?.addBlocked(this.#owner, qos);
        continue;
      }
      if (this.#isAtPrefetchMax(member)) {
        candidates.delete(member);
        continue;
      }
      const delivery = this.deliveryFor(member, queued);
      if (!consumer.fits(delivery)) continue;
      if (consumer.memory?.admits(delivery.message) === false) {
        candidates.delete(member);
        member.groupDeliveries?.addBlocked(this.#owner, qos);
        continue;
      }
      if (isSuspect) this.lastAttempts ??= new LastAttempts();
      if (this.lastAttempts?.admit(member, isSuspect, now) !== false) return { member, delivery };
      candidates.delete(member);
    }
    return null;
  }

  /** The member gets the message, so it comes last for the next one. */
  take({ candidates }: Selection, { member, delivery }: Assignment): void {
    if (candidates.size > 1 && candidates.delete(member)) candidates.add(member);
    member.groupDeliveries?.rotate(this.#owner);
    member.consumer?.memory?.assigned(delivery.message);
  }

  /**
   * A dead letter is delivered without its expiry, and with QoS 1 at most, so that it stays in its queue until the
   * reader has acknowledged it. A message from an exchange gets the address of the queue.
   */
  deliveryFor(member: GroupMember, queued: Pick<QueuedMessage, 'message' | 'qos'>): Delivery {
    const subscription = this.#queue.subscriptionOf(member);
    const { hasDeadLetters } = this.#queue.source;
    if (!hasDeadLetters && !isRoutedAddress(queued.message.address)) return deliveryOf(queued, subscription);
    const { opId, content } = queued.message;
    const own = asQueued(hasDeadLetters ? { ...content, expiresAt: null } : content, this.#queue.name);
    return deliveryOf({ message: new Message(opId, own), qos: 1 }, subscription);
  }
}
