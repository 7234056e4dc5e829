/**
 * Reactions to what the peer reports: what the machine remembers of it, and whether this server is fenced. Like all
 * `reactions-*.ts`, these are pure functions of context and fact. They connect the rules (one file each) with the
 * machine, which determines when each applies. Source: PROTOCOL.md §2 Fence, §3.
 */
import type { StateName } from '../../base/index.ts';
import type { PairFact, PairEffect } from './facts.ts';
import { seenEpoch } from './fence.ts';
import { isJoinable, activePeerDecision, type PairContext } from './context.ts';
import { isOfAnotherPair } from './none.ts';
import { epoch, type Epoch } from './model.ts';

/** Remembers everything that a fact says about the peer. Other facts change nothing. */
export function contextUpdate(context: PairContext, fact: PairFact): Partial<PairContext> {
  switch (fact.type) {
    case 'channelUp':
    case 'hellosRenewed': {
      const { mine, theirs } = fact;
      const seen = isOfAnotherPair(mine.store, theirs.store)
        ? context.seen
        : highestEpoch(context.seen, seenEpoch(theirs.store), theirs.report.serving?.epoch);
      const anew = fact.type === 'channelUp' ? { offered: null, isJoined: false } : {};
      return { ...anew, met: { mine, theirs }, lastReport: theirs.report, seen, round: 0, hasTried: false };
    }
    case 'peerReported':
    case 'handedOver': {
      const { met } = context;
      if (met === null) return {};
      const { report } = fact;
      const isJoined = context.isJoined || report.present === 'PASSIVE_SYNC' || report.present === 'PASSIVE';
      const seen = highestEpoch(context.seen, report.serving?.epoch);
      // A peer that is no longer active can't offer a session. If the old offer were kept, it would be
      // accepted, and both servers would wait (REASONS.md E13).
      const offered = report.serving === null ? null : context.offered;
      return {
        met: { ...met, theirs: { ...met.theirs, report } },
        lastReport: report,
        seen,
        isJoined,
        offered,
      };
    }
    case 'channelLost':
      return { met: null, offered: null, isJoined: false };
    case 'sessionOffered':
      // A peer that is too old sees no reason against a session.
      return context.met !== null && !isJoinable(context)
        ? {}
        : { offered: { session: fact.session, record: fact.record } };
    case 'lockLost':
      return { hold: null };
    case 'lockTaken':
      return { hold: fact.hold, seen: highestEpoch(context.seen, seenEpoch(fact.store)) };
    default:
      return {};
  }
}

export const highestEpoch = (...epochs: readonly (Epoch | undefined)[]): Epoch =>
  epoch(Math.max(...epochs.map((e) => e ?? 0)));

const contextAfter = (context: PairContext, fact: PairFact): PairContext => ({
  ...context,
  ...contextUpdate(context, fact),
});

/**
 * Returns true if the peer's claim has a higher epoch than this server's, or the same one, so that this
 * server must stop (rule Fence).
 */
export function isFenced(context: PairContext, fact: PairFact): boolean {
  const decision = activePeerDecision(contextAfter(context, fact));
  return decision === 'stop' || decision === 'bothStop';
}

export const bothStopWarning = (context: PairContext, fact: PairFact): readonly PairEffect[] =>
  activePeerDecision(contextAfter(context, fact)) === 'bothStop'
    ? [
        {
          type: 'warn',
          code: 'LS_PAIR_TWO_HISTORIES',
          text: `both servers are active in epoch ${context.claim?.epoch ?? 0} under different claims; both stop, and an operator must decide which store to keep (see docs/EMERGENCY.md)`,
        },
      ]
    : [];

/**
 * Returns true if the peer is not active but knows a higher epoch than this server's claim. This server must
 * then claim again above it (rule Fence).
 */
export const knowsHigherEpoch = (context: PairContext): boolean =>
  context.claim !== null && context.seen > context.claim.epoch;

const isInRole = (state: StateName): boolean => state === 'PASSIVE' || state === 'PASSIVE_SYNC';

/** Returns true if the peer was the joiner or passive of this session and reports that it no longer is. */
export const leavesRole = (context: PairContext, fact: PairFact): boolean =>
  fact.type === 'peerReported' && context.isJoined && !isInRole(fact.report.present);
