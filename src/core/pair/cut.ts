/**
 * Rule Cut: decides whether an operator may let a server continue from the entry before the one that it can't apply.
 * The claim that follows is one of rule Force. Source: PROTOCOL.md §2 Cut.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import type { Hello } from './frames.ts';
import type { ArbitrationRecord, StoreView } from './model.ts';

/**
 * Returns null if the cut may begin. `record`: as last read; null if it can't be read. `peer`: null if it is not
 * connected. The operator must then confirm that it is off.
 */
export function whyNotCut(
  me: ServerName,
  store: StoreView,
  record: ArbitrationRecord | null,
  peer: Hello | null,
): string | null {
  const other = otherServer(me);
  const { failedSeq } = store;
  if (failedSeq === undefined) return `the ${me} has not failed to apply an entry`;
  if (record?.pairId !== store.pairId)
    return `the ${me} can't read the record of its pair. Run lockstep to see why`;
  if (peer === null) return null;
  if (peer.report.present !== 'WAITING' || peer.report.isStalled === true)
    return `the ${other} may still apply entry ${failedSeq}, and the ${me} then copies its store. Wait for that`;
  const theirs = peer.store;
  if (theirs.isComplete && theirs.stamp.seq >= failedSeq)
    return `the ${other} has entry ${failedSeq}, and has not failed at it. Make it active, or stop it and repeat the command`;
  const isTheirsBetter =
    record.inSync[other] === theirs.storeId &&
    (record.inSync[me] !== store.storeId || (theirs.failedSeq ?? 0) > failedSeq);
  return isTheirsBetter ? `the ${other} has the newer store, so the pair must continue with that` : null;
}
