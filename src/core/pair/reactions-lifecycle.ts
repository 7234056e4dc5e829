/**
 * Reactions in the lifecycle of a claim: offering a session, stepping down, and releasing the lock. Source:
 * PROTOCOL.md §2 Claim, Fence; §3.
 */
import { present } from '../../base/index.ts';
import type { PairFact } from './facts.ts';
import { ownSession, type PairMemory } from './memory.ts';
import { heard } from './reactions-peer.ts';
import type { Doing } from './setup.ts';

export function offersSession(memory: PairMemory): Doing {
  const sessionNumber = memory.sessionNumber + 1;
  const session = present(ownSession({ ...memory, sessionNumber }), 'the claim');
  return {
    remember: { sessionNumber, isJoined: false, joiner: null },
    orders: [{ type: 'beginSession', session, record: present(memory.confirmed, 'the record of the claim') }],
  };
}

/** Remembers the peer's report and repeats the offer. */
export function offersAgain(memory: PairMemory, fact: PairFact): Doing {
  const offer = offersSession(memory);
  return { ...offer, remember: { ...heard(memory, fact), ...offer.remember } };
}

/** Stops being active: answers that were held back are never sent, and the lock is released. */
export function standsDown(why: string): Doing {
  return {
    remember: {
      why,
      claim: null,
      confirmed: null,
      attempted: [],
      joiner: null,
      passiveRun: null,
      isJoined: false,
      hold: null,
      force: null,
      isFresh: false,
    },
    orders: [{ type: 'stopServing', why }, { type: 'endSession', why }, { type: 'releaseLock' }],
  };
}

/** Immediately releases a lock that came too late or is not needed any more (rule Claim; REASONS.md B1). */
export const givesBack = (why: string): Doing => ({
  remember: { hold: null, why },
  orders: [{ type: 'releaseLock' }],
});
