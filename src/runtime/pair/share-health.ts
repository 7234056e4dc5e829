/**
 * Evaluates the health of the share or the witness from the outcome of a read, or of an attempt to take the lock.
 * `health-monitor.ts` schedules the checks, `arbitration.ts` passes them to the keeper, and
 * `io/arbitration/share-backend.ts` does them on the share. Source: PROTOCOL.md §4.
 */
import {
  withLockLabels,
  lockLabels,
  checkPassed,
  conflictWithRecordSeen,
  type ArbitrationRecord,
  type LockLocation,
  type CheckResult,
} from '../../core/pair/index.ts';
import type { LockOutcome, ReadOutcome } from '../../ports/index.ts';

/** `recordSeen`: `recordSeen` before the read, because the peer may have sent a newer record since. */
export function shareHealth(
  outcome: ReadOutcome,
  recordSeen: ArbitrationRecord | null,
  site: LockLocation | undefined,
): CheckResult {
  if (outcome.kind === 'unreachable') return checkFailed(site, 'does not answer', outcome.why);
  const { reading, unwritable } = outcome;
  if (unwritable !== undefined) return checkFailed(site, "can't be written", unwritable);
  if (reading.kind === 'damaged')
    return checkFailed(site, 'damaged', 'a block on the share is damaged', 'ifDamaged');
  if (reading.kind === 'none' && recordSeen !== null)
    return checkFailed(site, 'empty', 'the record that this server knows is not on the share', 'ifEmpty');
  const isAtWitness = site?.kind === 'witness' && reading.kind === 'record';
  const disagreement = isAtWitness ? conflictWithRecordSeen(recordSeen, reading.record) : null;
  if (disagreement !== null) return checkFailed(site, 'old', disagreement, 'ifEmpty');
  return checkPassed('answers');
}

/** An active server may have the lock at a witness that has lost the record (rule Refill). */
export function shareHealthAfterLock(
  outcome: LockOutcome,
  recordSeen: ArbitrationRecord | null,
  site: LockLocation | undefined,
): CheckResult {
  if (outcome.kind === 'unreachable') return shareHealth(outcome, recordSeen, site);
  if (outcome.kind === 'refused' || site?.kind !== 'witness') return checkPassed('answers');
  return shareHealth({ kind: 'read', reading: outcome.reading }, recordSeen, site);
}

function checkFailed(
  site: LockLocation | undefined,
  value: string,
  why: string,
  remedy: 'ifSilent' | 'ifEmpty' | 'ifDamaged' = 'ifSilent',
): CheckResult {
  const text = withLockLabels(site, why);
  // An error of the witness has its own remedy, as a second sentence.
  const [cause = text, ...own] = site?.kind === 'witness' ? text.split('. ') : [text];
  const ownRemedy = own.join('. ').replace(/^./, (first) => first.toLowerCase());
  return { isMet: false, value, why: cause, remedy: ownRemedy || lockLabels(site)[remedy] };
}
