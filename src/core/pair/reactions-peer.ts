/**
 * Reactions to what the peer reports: what the machine remembers of it, and whether this server is fenced. Like all
 * `reactions-*.ts`, these are pure functions of context and fact. They connect the rules (one file each) with the
 * machine, which determines when each applies. Source: PROTOCOL.md §2 Fence, §3.
 */
import type { PairFact, PairOrder } from './facts.ts';
import { seenEpoch } from './fence.ts';
import { encounter, type PairMemory } from './memory.ts';
import { isOfAnotherPair } from './none.ts';
import { epoch, type Epoch, type StateName } from './words.ts';

/** Remembers everything that a fact says about the peer. Other facts change nothing. */
export function heard(memory: PairMemory, fact: PairFact): Partial<PairMemory> {
  switch (fact.type) {
    case 'channelUp':
    case 'hellosRenewed': {
      const { mine, theirs } = fact;
      const seen = isOfAnotherPair(mine.store, theirs.store)
        ? memory.seen
        : highestEpoch(memory.seen, seenEpoch(theirs.store), theirs.report.serving?.epoch);
      const anew = fact.type === 'channelUp' ? { offered: null, isJoined: false } : {};
      return { ...anew, met: { mine, theirs }, lastReport: theirs.report, seen, round: 0, hasTried: false };
    }
    case 'peerReported':
    case 'handedOver': {
      const { met } = memory;
      if (met === null) return {};
      const { report } = fact;
      const isJoined = memory.isJoined || report.present === 'PASSIVE_SYNC' || report.present === 'PASSIVE';
      const seen = highestEpoch(memory.seen, report.serving?.epoch);
      // A peer that is no longer active can't offer a session. If the old offer were kept, it would be
      // accepted, and both servers would wait (REASONS.md E13).
      const offered = report.serving === null ? null : memory.offered;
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
      return { offered: { session: fact.session, record: fact.record } };
    case 'lockLost':
      return { hold: null };
    case 'lockTaken':
      return { hold: fact.hold, seen: highestEpoch(memory.seen, seenEpoch(fact.store)) };
    default:
      return {};
  }
}

export const highestEpoch = (...epochs: readonly (Epoch | undefined)[]): Epoch =>
  epoch(Math.max(...epochs.map((e) => e ?? 0)));

const after = (memory: PairMemory, fact: PairFact): PairMemory => ({ ...memory, ...heard(memory, fact) });

/**
 * Returns true if the peer's claim has a higher epoch than this server's, or the same one, so that this
 * server must stop (rule Fence).
 */
export function isFenced(memory: PairMemory, fact: PairFact): boolean {
  const decision = encounter(after(memory, fact));
  return decision === 'stop' || decision === 'bothStop';
}

export const bothStopWarning = (memory: PairMemory, fact: PairFact): readonly PairOrder[] =>
  encounter(after(memory, fact)) === 'bothStop'
    ? [
        {
          type: 'warn',
          code: 'LS_PAIR_TWO_HISTORIES',
          text: `both servers are active in epoch ${memory.claim?.epoch ?? 0} under different claims; both stop, and an operator must decide which store to keep (see docs/EMERGENCY.md)`,
        },
      ]
    : [];

/**
 * Returns true if the peer is not active but knows a higher epoch than this server's claim. This server must
 * then claim again above it (rule Fence).
 */
export const knowsHigher = (memory: PairMemory): boolean =>
  memory.claim !== null && memory.seen > memory.claim.epoch;

const isInRole = (state: StateName): boolean => state === 'PASSIVE' || state === 'PASSIVE_SYNC';

/** Returns true if the peer was the joiner or passive of this session and reports that it no longer is. */
export const leavesRole = (memory: PairMemory, fact: PairFact): boolean =>
  fact.type === 'peerReported' && memory.isJoined && !isInRole(fact.report.present);
