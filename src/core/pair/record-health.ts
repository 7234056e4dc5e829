/**
 * Checks whether the record would let a server continue alone, with the conditions of rules Claim, None and Shrink,
 * and says how to fix it. Source: PROTOCOL.md §4.
 */
import type { ServerName, StateName } from '../../base/index.ts';
import { conflictWithRecordSeen, mayClaim } from './claim.ts';
import type { PairContext } from './context.ts';
import { checkPassed, type CheckResult } from './health.ts';
import { lockLabels, withLockLabels, type LockLocation } from './lock-labels.ts';
import { serves, type ShareReading, type StoreView } from './model.ts';
import { claimBasis, isForeignRecord, isOfAnotherPair, MARK_UNREADABLE, newestOf } from './none.ts';
import { isOwnRecord } from './reactions-rewrite.ts';

/** What a server is and knows at one moment. */
export type Standing = Readonly<{ state: StateName; context: PairContext; store: StoreView }>;

/** Two connected servers write such a record again (rule None). */
export const isRecordLost = ({ value }: CheckResult): boolean => value === 'empty' || value === 'old';
export const isRecordForeign = ({ value }: CheckResult): boolean => value === "another pair's";

/** `before`: when the read began. A record that this server has learnt of since then may be missing from it. */
export function recordHealth(
  reading: ShareReading,
  before: Standing,
  now: Standing,
  site: LockLocation | undefined,
): CheckResult {
  const failed = (value: string, why: string, remedy: string): CheckResult => ({
    isMet: false,
    value,
    why: withLockLabels(site, why),
    remedy,
  });
  if (reading.kind === 'damaged')
    return failed('damaged', 'a block on the share is damaged', damageRemedy(reading.blocks, now, site));
  const peer = before.context.met?.theirs.store ?? null;
  const theirs = peer === null || isOfAnotherPair(before.store, peer) ? null : peer.recordSeen;
  const seen = newestOf(before.store.recordSeen, theirs);
  if (reading.kind === 'none')
    return seen === null
      ? checkPassed('answers')
      : failed('empty', 'the record that this server knows is not on the share', lossRemedy(now, site));
  if (isForeignRecord(reading.record, now.store, peer)) {
    const what = site?.kind === 'witness' ? 'the share' : 'the lock file';
    return failed("another pair's", `${what} belongs to another pair`, lockLabels(site).ifForeign);
  }
  // A newer record may have a new lockId (rule None), and the read has saved it.
  const isSaved =
    now.store.recordSeen?.version === reading.record.version && reading.record.version > (seen?.version ?? 0);
  const conflict = isSaved ? null : conflictWithRecordSeen(seen, reading.record);
  if (conflict !== null) return failed('old', conflict, lossRemedy(now, site));
  if (reading.isMarkUnreadable === true) return failed('damaged', MARK_UNREADABLE, markRemedy(now, site));
  const refusal = before.state === now.state ? whyNotAlone(reading, before, now) : null;
  return refusal === null ? checkPassed('answers') : failed('not usable', refusal, resetRemedy(site));
}

function whyNotAlone(
  reading: ShareReading,
  before: Standing,
  { state, context, store }: Standing,
): string | null {
  const { me } = context;
  if (serves(state))
    return context.claim !== before.context.claim ||
      isOwnRecord(before.context, { reading, store: before.store })
      ? null
      : 'the record on the share is not the one that this server has written';
  if (state !== 'PASSIVE' || context.met === null) return null;
  const basis = claimBasis(store, reading, null, { me, mayFoundAlone: false });
  if (basis.kind !== 'record') return basis.kind === 'nothing' ? basis.why : null;
  // A standby that was just removed from the record is no fault of the share. Its status has `isNamed`.
  return basis.record.inSync[me] === undefined ? null : mayClaim(me, store, basis.record, reading.mark);
}

const ALL_FILES = 'the lock file and the files whose names begin like it';
const IF_ALONE = 'Only if one is permanently lost, run lockstep force-active on the other';

function lossRemedy({ state, context: { met } }: Standing, site: LockLocation | undefined): string {
  const { ifEmpty } = lockLabels(site);
  if (met === null) return `${ifEmpty}. They write the record again once they are connected. ${IF_ALONE}`;
  if (site?.kind === 'witness' || state === 'WAITING') return `${ifEmpty}. They then write the record again`;
  // Alone, a server that is catching up could claim by an old record that names it.
  const step =
    state === 'ACTIVE' || state === 'PASSIVE'
      ? 'run lockstep switchover'
      : `delete ${ALL_FILES} while both servers are connected`;
  return `${ifEmpty}. If its files were restored or deleted, ${step}. The servers then write the record again`;
}

/** Without the other server, an older record in the remaining block could let an outdated store claim. */
function damageRemedy(
  blocks: readonly ServerName[],
  { context }: Standing,
  site: LockLocation | undefined,
): string {
  if (context.met === null) return `the record can be replaced once both servers are connected. ${IF_ALONE}`;
  return resetRemedy(site, blocks.map((block) => `${site?.path ?? 'lock.lck'}.${block}`).join(' and '));
}

const markRemedy = ({ context }: Standing, site: LockLocation | undefined): string =>
  context.met === null
    ? `the mark is written again once both servers are connected. ${IF_ALONE}`
    : resetRemedy(site, site?.path ?? 'the lock file');

const resetRemedy = (site: LockLocation | undefined, files = ALL_FILES): string =>
  `while both servers are connected, ${site?.kind === 'witness' ? "run lockstep witness remove and lockstep witness add for this pair on the witness's machine" : `delete ${files}`}. Then run lockstep again`;
