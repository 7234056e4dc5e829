/**
 * Counts the messages that each member holds in a queue with the setting `prefetchMax`. One that has its outcome in an open
 * transaction does not count, so that a transaction can have more.
 */
import type { GroupMember, UnackedDelivery } from './unacked-deliveries.ts';

export class PrefetchCounts {
  readonly #counts = new Map<GroupMember, number>();
  readonly #onLowered: (member: GroupMember) => void;

  constructor(onLowered: (member: GroupMember) => void) {
    this.#onLowered = onLowered;
  }

  of(member: GroupMember): number {
    return this.#counts.get(member) ?? 0;
  }

  add(unacked: UnackedDelivery): void {
    const { member } = unacked;
    this.#counts.set(member, this.of(member) + 1);
    unacked.onReleased = () => {
      if (this.of(member) > 1) this.#counts.set(member, this.of(member) - 1);
      else this.#counts.delete(member);
      this.#onLowered(member);
    };
  }
}
