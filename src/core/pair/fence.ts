/**
 * Rule Fence: if both servers are active, decides which one continues. Also defines which epochs count as
 * seen. Source: PROTOCOL.md §2 Fence; REASONS.md B7, B8, A12.
 */
import { epoch, type Epoch, type ReplicationSession, type StoreView } from './model.ts';

/**
 * Decides whether this server stops, if both `mine` and `theirs` are active. If two claims have the same
 * epoch, that is an error, and both stop.
 */
export function fenceDecision(
  mine: ReplicationSession,
  theirs: ReplicationSession,
): 'goOn' | 'stop' | 'bothStop' {
  if (mine.epoch > theirs.epoch) return 'goOn';
  if (mine.epoch < theirs.epoch) return 'stop';
  return mine.claimId === theirs.claimId ? 'goOn' : 'bothStop';
}

/**
 * The highest epoch that a store has read in a record or has in its journal. An epoch that was only attempted
 * is in neither.
 */
export const seenEpoch = (store: StoreView): Epoch =>
  epoch(Math.max(store.stamp.epoch, store.recordSeen?.epoch ?? 0));
