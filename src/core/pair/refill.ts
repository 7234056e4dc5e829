/**
 * Rule Refill: an ACTIVE server writes its record again if the witness has lost it, or has a damaged or
 * older one. The record can no longer show that the passive has not claimed, so the passive must confirm this first.
 * refill-steps.ts determines when this happens. Source: PROTOCOL.md §2 Refill; REASONS.md N1 to N3.
 */
import type { PairFact, PairEffect } from './facts.ts';
import type { ShareView } from './frames.ts';
import type { PairContext } from './context.ts';
import { findsVersion } from './none.ts';
import { version } from './model.ts';

type Write = Extract<PairEffect, { type: 'writeRecord' }>;

/**
 * Returns the write that replaces what was read under this hold. Returns null if the record may not be
 * written again: it is current, or another pair's, or this server has seen a later claim.
 */
export function refillOf(
  { mayRefill, confirmed }: PairContext,
  { hold, reading, store: { recordSeen } }: Extract<PairFact, { type: 'lockTaken' }>,
): Write | null {
  if (!mayRefill || confirmed === null || recordSeen?.claimId !== confirmed.claimId) return null;
  const { version: written, ...draft } = confirmed;
  const above = version(Math.max(written, recordSeen.version));
  const found = reading.kind === 'record' ? reading.record : null;
  if (found !== null && (found.pairId !== draft.pairId || found.version >= above)) return null;
  const replaces = found?.version ?? version(0);
  const repairs = reading.kind === 'damaged';
  return { type: 'writeRecord', purpose: 'refill', hold, replaces, draft, above, repairs };
}

/** Returns null if the passive finds at its witness what the write replaces; otherwise the reason. */
export function whyNoRefill({ intended }: PairContext, theirs: ShareView): string | null {
  const findsSame = ({ repairs, replaces }: Write): boolean =>
    repairs ? theirs.kind === 'damaged' : findsVersion(theirs, replaces);
  if (intended?.type === 'writeRecord' && findsSame(intended)) return null;
  return theirs.kind === 'unreachable'
    ? "the other server can't reach the witness"
    : 'the other server finds a different record, so it uses a different witness';
}
