/**
 * Oversized messages: those that are too long for all members of a queue that have capacity. Such a message is set aside
 * if it may fit a member that has none or is disconnected. Otherwise it is dropped. Source: MQTT 5.0 §3.1.2.11.4.
 */
import { temporaryNameIn } from '../operations/temporary-address.ts';
import type { ConnectedMembers } from './connected-members.ts';
import type { Consumer } from './consumer-capacity.ts';
import type { AvailableMessage } from './dispatch-queue.ts';
import type { DispatchedQueue } from './dispatched-queue.ts';
import type { MemberTurns } from './member-turns.ts';
import type { DropContext, Settlements } from './settlements.ts';
import type { GroupMember, UnackedDelivery } from './unacked-deliveries.ts';

export type OversizedDeps = Readonly<{
  queue: DispatchedQueue;
  members: ConnectedMembers;
  turns: MemberTurns;
  settlements: Settlements;
  context: DropContext;
}>;

const isQueued = ({ source, queued }: AvailableMessage<UnackedDelivery>): boolean =>
  source.queue.get(queued.number) !== null;

export class OversizedMessages {
  readonly #deps: OversizedDeps;
  #setAside: AvailableMessage<UnackedDelivery>[] = [];

  constructor(deps: OversizedDeps) {
    this.#deps = deps;
  }

  /** Size of the first one that is still in the queue; 0 if there is none. */
  get firstBytes(): number {
    const first = this.#setAside.find(isQueued);
    return first?.queued.message.bytes ?? 0;
  }

  get size(): number {
    return this.#setAside.filter(isQueued).length;
  }

  /** Sets the message aside, or drops it. Returns false if it can't be passed, because of a limit. */
  add(available: AvailableMessage<UnackedDelivery>): boolean {
    const { queue, members, turns, settlements, context } = this.#deps;
    const { source, cursor, queued } = available;
    const others = this.#setAside.filter(
      (one) => (one.source !== source || one.queued.number !== queued.number) && isQueued(one),
    );
    if (others.length >= source.limits.oversized || !cursor.setAside(queued)) return false;
    // The copy of a private reply fits no member of an MQTT group, and must not hold up the others.
    const isPrivate = !source.isScheduled && temporaryNameIn(queued.message.address) !== null;
    let mayFit = queue.expectsMembers && !isPrivate;
    for (const [member, consumer] of members.all) mayFit ||= consumer.fits(turns.deliveryFor(member, queued));
    if (mayFit) this.#setAside = [...others, available];
    else if (source.markLeaving(queued.number)) {
      settlements.drop(source, queued.number, 'it was larger than its consumers accept');
      if (!isPrivate) context.clientDrops.count('tooLarge', 1);
    }
    return true;
  }

  /** Call this when a member may have capacity. Requeues the messages if one of them fits it. */
  offer(member: GroupMember, consumer: Consumer): void {
    const { turns } = this.#deps;
    if (this.#setAside.some(({ queued }) => consumer.fits(turns.deliveryFor(member, queued)))) this.requeue();
  }

  /** Makes the cursors read the messages again. */
  requeue(): void {
    if (this.#setAside.length === 0) return;
    for (const { source, queued } of this.#setAside) source.reread(queued.number, queued.number + 1);
    this.clear();
  }

  clear(): void {
    this.#setAside = [];
  }
}
