/**
 * Reactions in the lifecycle of a claim: offering a session, stepping down, and releasing the lock. Source:
 * PROTOCOL.md §2 Claim, Fence; §3.
 */
import { required } from '../../base/index.ts';
import type { PairFact } from './facts.ts';
import { ownSession, type PairContext } from './context.ts';
import { contextUpdate } from './reactions-peer.ts';
import type { Reaction } from './machine-setup.ts';

export function offerSession(context: PairContext): Reaction {
  const sessionNumber = context.sessionNumber + 1;
  const session = required(ownSession({ ...context, sessionNumber }), 'the claim');
  return {
    update: { sessionNumber, isJoined: false, joiner: null },
    effects: [
      { type: 'beginSession', session, record: required(context.confirmed, 'the record of the claim') },
    ],
  };
}

/** Remembers the peer's report and repeats the offer. */
export function repeatOffer(context: PairContext, fact: PairFact): Reaction {
  const offer = offerSession(context);
  return { ...offer, update: { ...contextUpdate(context, fact), ...offer.update } };
}

/** Stops being active: answers that were held back are never sent, and the lock is released. */
export function stepDown(why: string): Reaction {
  return {
    update: {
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
    effects: [{ type: 'stopServing', why }, { type: 'endSession', why }, { type: 'releaseLock' }],
  };
}

/** Immediately releases a lock that came too late or is not needed any more (rule Claim; REASONS.md B1). */
export const releaseLock = (why: string): Reaction => ({
  update: { hold: null, why },
  effects: [{ type: 'releaseLock' }],
});
