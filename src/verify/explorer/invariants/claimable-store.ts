/**
 * A store that may claim with the present record has everything that was ever acknowledged, durably. This is
 * checked at every moment, even if a record is half written, or if its writer was told that the write failed.
 * Source: PROTOCOL.md, in one breath; §2 Claim, Grow, Shrink.
 */
import { mayClaim } from '../../../core/pair/index.ts';
import { firstOf, viewOf } from '../world/journal.ts';
import { leftFor, readingFor, takenOver } from '../world/share.ts';
import type { Invariant } from './invariant.ts';

export const claimableStore: Invariant = {
  statement: 'a store that may claim holds everything acknowledged',
  broken: ({ me, own: { store }, share, counters }) => {
    const own = firstOf(store.journal, store.durable);
    const left = leftFor(me, share);
    const held = left === null ? own : takenOver(own, left);
    const reading = readingFor(me, share);
    if (reading.kind !== 'record' || held === null) return null;
    if (mayClaim(me, viewOf(store), reading.record, null, reading.left ?? null) !== null) return null;
    return held.startsWith(counters.committed)
      ? null
      : `the ${me} may claim by record ${reading.record.version}; it holds [${held.trim()}], acknowledged is [${counters.committed.trim()}]`;
  },
};
