/**
 * Rule Consent: a claim that keeps the peer in the in-sync set. The record already names the peer's store, so
 * that has everything acknowledged so far. From the attempt on, both stores are required again, so it will
 * have everything acknowledged later too. Source: PROTOCOL.md §2 Consent; REASONS.md C1, F1 to F3.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { mayClaim } from './claim.ts';
import { namesOneTwice } from './clone.ts';
import type { Hello } from './frames.ts';
import type { ArbitrationRecord, Mark, RecordDraft } from './model.ts';

/**
 * Returns true if this claim may keep the peer: it must be WAITING and, by the data about its store, could
 * claim itself. `record`, `mark`: as read under the lock, never a substitute for R. `peer`: its hello on the
 * current channel with its latest report; null if there is no channel.
 */
export function mayKeep(
  me: ServerName,
  record: ArbitrationRecord,
  mark: Mark | null,
  peer: Hello | null,
): boolean {
  if (peer?.report.present !== 'WAITING' || peer.report.isStalled === true || namesOneTwice(record))
    return false;
  // The report is newer than the hello. After a switchover, the old active server's hello dates from when the
  // channel was opened.
  const store = { ...peer.store, stamp: peer.report.stamp };
  return mayClaim(otherServer(me), store, record, mark) === null;
}

/** Adds the peer to a draft that names only this server. The peer's store and floor stay as in `record`. */
export function withPeer(draft: RecordDraft, me: ServerName, record: ArbitrationRecord): RecordDraft {
  const peer = otherServer(me);
  const store = record.inSync[peer];
  if (store === undefined) return draft;
  const floor = record.floor[store];
  return {
    ...draft,
    inSync: { ...draft.inSync, [peer]: store },
    floor: floor === undefined ? draft.floor : { ...draft.floor, [store]: floor },
  };
}
