/**
 * Rule Resume: after a short interruption of the channel, the active takes back the same run of its passive
 * without writing a record. R has named both all the time, so both stores stay required, and the passive
 * reports again what it has. Source: PROTOCOL.md §2 Resume; REASONS.md A12, C2, F4, F5.
 */
import { otherServer } from '../../base/index.ts';
import type { Hello } from './frames.ts';
import type { PairContext } from './context.ts';
import type { ClaimId, Epoch } from './model.ts';

type Claim = Readonly<{ epoch: Epoch; claimId: ClaimId }>;

const sameClaim = (a: Claim | null, b: Claim | null): boolean =>
  a !== null && b !== null && a.epoch === b.epoch && a.claimId === b.claimId;

/**
 * Decides for the active, which is holding back all answers. The hello must come from the same run of its
 * passive, which still follows this claim. No write of this server may be in progress or unresolved.
 */
export function mayResumePassive(context: PairContext, theirs: Hello): boolean {
  const { me, claim, confirmed, attempted, passiveRun } = context;
  return (
    theirs.incarnation === passiveRun &&
    sameClaim(theirs.following, claim) &&
    theirs.store.storeId === confirmed?.inSync[otherServer(me)] &&
    attempted.length === 0
  );
}

/**
 * Decides for a passive that has not started a claim. The sender of this hello must still serve the claim
 * that the passive follows, and must not have continued alone.
 */
export const mayResumeFollowing = ({ follows }: PairContext, { report }: Hello): boolean =>
  report.present === 'ACTIVE' && sameClaim(report.serving, follows);

/**
 * Returns true if the offered session belongs to the claim that the passive follows, and the record still
 * names the passive.
 */
export const continuesClaim = (
  { me, follows }: PairContext,
  { session, record }: NonNullable<PairContext['offered']>,
): boolean => sameClaim(session, follows) && record.inSync[me] !== undefined;
