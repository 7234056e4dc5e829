/** Decides whether a verdict may promise that nothing is lost. */
import { isRecordForeign, isRecordLost, serves } from '../pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import { whyOutOfDate } from './obstacle.ts';
import type { ProblemStatus as Status } from './problem.ts';
import { unmetNeedsOf } from './unmet-needs.ts';

/** What is known about the acknowledged messages. `short`: neither store has all of them. */
export type Safety = 'safe' | 'unknown' | 'short';

/** `statuses`: of the servers that respond. */
export function safetyOf(statuses: readonly Status[]): Safety {
  if (statuses.some(hasEverything) && !statuses.some(suspectsLoss)) return 'safe';
  const areBothBehind = statuses.length === 2 && statuses.every((one) => whyOutOfDate(one) !== null);
  return areBothBehind && !statuses.some(seesActive) ? 'short' : 'unknown';
}

/** Follows another sentence. */
export const SAFETY_SENTENCES: Readonly<Record<Safety, string>> = {
  safe: ' Acknowledged messages are safe.',
  unknown: '',
  short: ' Acknowledged messages may be missing from both stores.',
};

/** Ends a sentence about a pair that is in service. */
export const safetyClause = (safety: Safety): string => (safety === 'safe' ? ', and nothing is lost' : '');

const seesActive = ({ state, peer }: ReportedStatus): boolean =>
  serves(state) || (peer.state !== 'DEAD' && serves(peer.state));

/** Returns true if a claim, or the record and the mark as just read, show that a store has all that was acknowledged. */
function hasEverything(own: ReportedStatus): boolean {
  if (seesActive(own) || own.lock.isPeers === true) return true;
  if (whyOutOfDate(own) !== null || !own.isNamed || own.restoredBackupAt !== undefined) return false;
  const isRecordBad = own.looks.some(
    (look) =>
      isRecordLost(look) || isRecordForeign(look) || (look.need === 'share' && look.value === 'damaged'),
  );
  return own.state === 'PASSIVE' || (own.share.isReachable && !isRecordBad);
}

const suspectsLoss = (own: Status): boolean =>
  own.isLossPossible === true ||
  [...(own.salvage ?? []), ...(own.integrity?.lost ?? [])].length > 0 ||
  [...unmetNeedsOf(own), ...(own.peerLacks ?? [])].some(({ need }) => need === 'integrity');
