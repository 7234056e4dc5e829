/**
 * Checks that an available message and a consumer with credit meet. It does not ask the dispatcher what it would deliver:
 * it compares the stage of each message with the credit and the selector of each consumer.
 */
import { isSelected, readMessage, type Queue, type GroupMember } from '../../../core/broker/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import { MIXED_QUEUE } from '../jms/consumer-mix.ts';
import type { Checker, CheckerView } from './checker.ts';

/** A delivery can wait for a few commits, and for a turn. Both limits must be passed. */
const WAIT_MAX = { commits: 10, ms: 1_000 } as const;

/** The delivery bounds may have to be raised, and an earlier change of them may still be on its way. */
const ROUND_TRIPS = 2;

/** `lastSeq`: ends the present round trip. Any number of entries can be on a slow line already. */
type Start = { readonly since: number; lastSeq: number };
type Waiting = Start &
  Readonly<{ member: GroupMember; number: number }> & { roundTrips: number; commits: number };

export function consumersServed({ pair }: CheckerView): Checker {
  const waitingAt = new WeakMap<ServerCore, Waiting | null>();
  return {
    guarantee: 'an available message goes to a consumer that has credit',
    onCommit: (server, { seq }) => {
      const queue = server.connections.isDraining ? null : server.broker.queue(MIXED_QUEUE);
      const [previous, now] = [waitingAt.get(server), pair.clock.now()];
      const waiting =
        previous && queue !== null && isDue(queue, previous.member, previous.number)
          ? previous
          : queue && firstDue(queue, { since: now, lastSeq: server.replication.replica.lastSeq });
      waitingAt.set(server, waiting);
      if (waiting === null || seq <= waiting.lastSeq) return null;
      if ((waiting.roundTrips += 1) < ROUND_TRIPS) {
        waiting.lastSeq = server.replication.replica.lastSeq;
        return null;
      }
      if ((waiting.commits += 1) < WAIT_MAX.commits || now - waiting.since < WAIT_MAX.ms) return null;
      return `message ${waiting.number} of ${MIXED_QUEUE} is available, but ${waiting.member.clientId} does not get it`;
    },
  };
}

function firstDue(queue: Queue, start: Start): Waiting | null {
  for (const { number } of queue.messages.since(0))
    for (const [member] of queue.members)
      if (isDue(queue, member, number)) return { ...start, member, number, roundTrips: 0, commits: 0 };
  return null;
}

function isDue(queue: Queue, member: GroupMember, number: number): boolean {
  const [{ messages, source, declared }, { consumer, groupDeliveries }] = [queue, member];
  if (declared?.terms?.isPaused === true || messages.damagedFrom < Infinity) return false;
  if (
    !queue.members.has(member) ||
    consumer === null ||
    consumer.isBrowser === true ||
    !queue.dispatcher.hasCapacity(member)
  )
    return false;
  // After failures, a consumer may have to settle what it has, or wait for a redelivery.
  if (source.waiting !== null || (source.failures > 0 && groupDeliveries?.unsettled !== 0)) return false;
  const message = source.stageOf(number) === 'available' ? readMessage(messages.get(number)) : null;
  // One that can expire does so long before the limit.
  if (message === null || message.expiresAt !== null) return false;
  return !consumer.selector || isSelected(consumer.selector, message);
}
