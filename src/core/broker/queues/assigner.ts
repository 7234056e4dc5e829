/**
 * Hands a message to the member that was chosen for it:
 *
 *     QoS 1   the message stays queued as unacked. When the member's connection ends, it is requeued immediately
 *     QoS 2   to a durable session: an operation moves it there, and it stays with that session (MQTT-4.8.2-4, -5)
 *             to another session: it is settled before it is sent, because the session may end at any time and with
 *             it the knowledge that the message was sent
 *     QoS 0   it is settled before it is sent, too
 *
 * Source: MQTT 5.0 §4.8.2.
 */
import type { Delivery, QueuedMessage } from '../operations/delivery.ts';
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { AvailableMessage } from './dispatch-queue.ts';
import type { DispatchedQueue } from './dispatched-queue.ts';
import type { DispatcherContext, ScheduledDispatcher } from './dispatcher-context.ts';
import type { Assignment, MemberTurns } from './member-turns.ts';
import type { QueueCounters } from './queue-counters.ts';
import type { Settlements } from './settlements.ts';
import { UnackedDelivery, type GroupMember } from './unacked-deliveries.ts';

export type AssignerDeps = Readonly<{
  owner: ScheduledDispatcher;
  queue: DispatchedQueue;
  context: DispatcherContext;
  counters: QueueCounters;
  turns: MemberTurns;
  settlements: Settlements;
}>;

export class Assigner {
  readonly #deps: AssignerDeps;
  /** The messages to move to durable sessions with the next proposal; null if there are none. */
  #transfers: Map<GroupMember, number[]> | null = null;

  constructor(deps: AssignerDeps) {
    this.#deps = deps;
  }

  /** Adds the operations to propose to `ops`. `group`: the op ID of the queue. */
  takeOps(group: OpId, ops: Op[]): void {
    if (this.#transfers === null) return;
    for (const [{ clientId }, numbers] of this.#transfers)
      ops.push({ type: 'hand', group, clientId, numbers });
    this.clear();
  }

  clear(): void {
    this.#transfers = null;
  }

  /** Sends a message that had to be settled first. `queued`: null if the message was already gone. */
  settled(unacked: UnackedDelivery | null, queued: QueuedMessage | null): void {
    if (unacked === null) return;
    const isTaken = unacked.stage === 'taking';
    // An operator may remove a message that is being moved to a session.
    unacked.endPending();
    if (isTaken && queued !== null) this.#deliverSettled(unacked.member, unacked.delivery);
  }

  lend(unacked: UnackedDelivery, now: number): void {
    const { member, isRedelivery, source, number } = unacked;
    unacked.counters = this.#deps.counters.consumers.get(member);
    // A message that was only prefetched does not count again.
    unacked.counters?.onAssigned(true, isRedelivery && !source.isCounted(number), now);
    member.groupDeliveries?.assign(unacked);
    this.#deps.turns.onLent(unacked);
    this.#deps.context.ready(member);
  }

  assign(
    available: AvailableMessage<UnackedDelivery>,
    { member, delivery: plain }: Assignment,
    now: number,
  ): void {
    const { source, queued, history } = available;
    const { number } = queued;
    const delivery = history === null ? plain : { history, ...plain };
    const isRedelivery = history !== null && history.count > 0;
    const { qos } = delivery;
    if (member.consumer?.isBrowser === true) {
      member.pendingQos0.push(delivery);
      return this.#deps.context.ready(member);
    }
    source.bounds?.onDelivered(queued);
    if (qos === 1) {
      const unacked = new UnackedDelivery(
        { owner: this.#deps.owner, member, delivery, isRedelivery, stage: 'lent' },
        source,
        number,
      );
      source.markUnacked(unacked, available);
      return this.lend(unacked, now);
    }
    this.#deps.counters.consumers.get(member)?.onAssigned(false, isRedelivery, now);
    if (source === this.#deps.queue.local) {
      source.remove(number);
      return this.#deliverSettled(member, delivery);
    }
    const stage = qos === 2 && member.isDurable ? 'handing' : 'taking';
    const unacked = new UnackedDelivery(
      { owner: this.#deps.owner, member, delivery, isRedelivery, stage },
      source,
      number,
    );
    source.markUnacked(unacked, available);
    if (member.groupDeliveries !== null) member.groupDeliveries.pending += 1;
    this.#deps.context.hasOps(this.#deps.owner);
    if (stage === 'taking') {
      this.#deps.settlements.note('taken', unacked);
      this.#deps.settlements.remove(source, number);
    } else {
      const numbers = (this.#transfers ??= new Map<GroupMember, number[]>()).get(member);
      if (numbers === undefined) this.#transfers.set(member, [number]);
      else numbers.push(number);
    }
  }

  /**
   * Delivers a message that has left the queue: with QoS 0, or with QoS 2 to a session that
   * is not durable.
   */
  #deliverSettled(member: GroupMember, delivery: Delivery): void {
    const { message, qos } = delivery;
    if (member.consumer === null) {
      // It was never sent, so another member may get it.
      return this.#deps.queue.requeueUnsent(message);
    }
    if (qos === 0) member.pendingQos0.push(delivery);
    else member.queue.add(message, { ...delivery, qos });
    this.#deps.context.ready(member);
  }
}
