/**
 * Evaluates the health of the share or the witness from the outcome of a read, or of an attempt to take the lock.
 * `health-monitor.ts` schedules the checks, `arbitration.ts` passes them to the keeper, and
 * `io/arbitration/share-backend.ts` does them on the share. Source: PROTOCOL.md §4.
 */
import {
  withLockLabels,
  lockLabels,
  isRecordForeign,
  recordHealth,
  type LockLocation,
  type CheckResult,
  type Standing,
} from '../../core/pair/index.ts';
import type { ReadOutcome } from '../../ports/index.ts';

export const TOO_SLOW: CheckResult = {
  isMet: false,
  value: 'too slow',
  why: 'the share responds too slowly for the record to be written in time',
  remedy:
    'check the load of the file server and the network to it, or increase timing.keeperTimeout on both servers',
};

/** `before`: when the read began. */
export function shareHealth(
  outcome: ReadOutcome,
  before: Standing,
  now: Standing,
  site: LockLocation | undefined,
): CheckResult {
  if (outcome.kind === 'unreachable') return checkFailed(site, 'does not answer', outcome.why);
  const { reading, unwritable } = outcome;
  const record = recordHealth(reading, before, now, site);
  if (outcome.isSlow === true && record.isMet === true) return TOO_SLOW;
  return unwritable === undefined || isRecordForeign(record)
    ? record
    : checkFailed(site, "can't be written", unwritable);
}

function checkFailed(site: LockLocation | undefined, value: string, why: string): CheckResult {
  const text = withLockLabels(site, why);
  // An error of the witness has its own remedy, as a second sentence.
  const [cause = text, ...own] = site?.kind === 'witness' ? text.split('. ') : [text];
  const ownRemedy = own.join('. ').replace(/^./, (first) => first.toLowerCase());
  return { isMet: false, value, why: cause, remedy: ownRemedy || lockLabels(site).ifSilent };
}
