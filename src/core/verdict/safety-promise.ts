/** Removes the promise that nothing is lost from a verdict, unless the statuses show that it is true. */
import { isRecordForeign, isRecordLost, serves } from '../pair/index.ts';
import { whyOutOfDate } from './obstacle.ts';
import type { ReportedStatus } from './reported-status.ts';
import { salvageProblems } from './salvage-report.ts';
import { unmetNeedsOf } from './unmet-needs.ts';

const PROMISE = /, and nothing is lost|, and no messages are lost| Acknowledged messages are safe\./;

/** `statuses`: of the servers that respond. */
export function withTruePromise(means: string, statuses: readonly ReportedStatus[]): string {
  if (statuses.some(hasEverything) && !statuses.some(suspectsLoss)) return means;
  const areBothBehind = statuses.length === 2 && statuses.every((one) => whyOutOfDate(one) !== null);
  const isShort = areBothBehind && !statuses.some(seesActive);
  return means.replace(PROMISE, isShort ? ' Acknowledged messages may be missing from both stores.' : '');
}

const seesActive = ({ state, peer }: ReportedStatus): boolean =>
  serves(state) || (peer.state !== 'DEAD' && serves(peer.state));

/** Returns true if a claim, or the record and the mark as just read, show that a store has all that was acknowledged. */
function hasEverything(own: ReportedStatus): boolean {
  if (seesActive(own) || own.lock.isPeers === true) return true;
  if (whyOutOfDate(own) !== null || !own.isNamed || own.restoredBackupAt !== undefined) return false;
  const isRecordBad = own.looks?.some(
    (look) =>
      isRecordLost(look) || isRecordForeign(look) || (look.need === 'share' && look.value === 'damaged'),
  );
  return own.state === 'PASSIVE' || (own.share.isReachable && isRecordBad !== true);
}

const suspectsLoss = (own: ReportedStatus): boolean =>
  own.isLossPossible === true ||
  salvageProblems([own]).length > 0 ||
  [...unmetNeedsOf(own), ...(own.peerLacks ?? [])].some(({ need }) => need === 'integrity');
