/**
 * Rule Claim: the only way to become the active server. Decides whether a store may claim, and drafts the
 * record that its claim writes. Source: PROTOCOL.md §2 Claim; REASONS.md A1, A7, A8, A9, B8.
 */
import type { ServerName } from '../../base/index.ts';
import { isMarkCleared } from './clear.ts';
import { reachesEnd } from './stop.ts';
import {
  epoch,
  isNewer,
  stampText,
  type ArbitrationRecord,
  type ClaimId,
  type Epoch,
  type JournalEnd,
  type LockId,
  type Mark,
  type PairId,
  type RecordDraft,
  type StoreView,
} from './model.ts';

export const haltText = (failedSeq: number): string => `it can't apply entry ${failedSeq}`;

/** Null if it may claim. Otherwise the reason, in words that complete the sentence "… may not serve: ". */
export type ClaimRefusal = string | null;

/**
 * `record`: R, or its substitute (rule None). `mark`: written by the holder's last probe; null if there is
 * none. `left`: the note that the holder left when it stopped (rule Stop).
 */
export function mayClaim(
  me: ServerName,
  store: StoreView,
  record: ArbitrationRecord,
  mark: Mark | null,
  left: JournalEnd | null = null,
): ClaimRefusal {
  if (store.pairId !== null && store.pairId !== record.pairId) return 'the share belongs to another pair';
  if (store.failedSeq !== undefined) return haltText(store.failedSeq);
  if (!store.isComplete) return 'a full synchronisation into this store has not finished';
  const isNamed = record.inSync[me] === store.storeId;
  if (!isNamed && (left === null || !reachesEnd(store, record, left)))
    return 'the record does not name this store';
  const disagreement = conflictWithRecordSeen(store.recordSeen, record);
  if (disagreement !== null) return disagreement;
  const floor = record.floor[store.storeId];
  if (floor !== undefined && isNewer(floor, store.stamp))
    return `the store is behind the record (${stampText(store.stamp)}, the record says ${stampText(floor)})`;
  if (mark !== null && isNewer(mark.stamp, store.stamp) && !isMarkCleared(mark, record, store))
    return `the store is behind the mark in the lock file (${stampText(store.stamp)}, the mark says ${stampText(mark.stamp)})`;
  const same = store.epochs.find((start) => start.epoch === record.epoch);
  if (same !== undefined && same.claimId !== record.claimId)
    return `the journal and the record have different claims for epoch ${record.epoch}`;
  return null;
}

/**
 * Checks that the record is not older than the newest one this store has seen, and continues the same
 * history.
 */
export function conflictWithRecordSeen(
  seen: ArbitrationRecord | null,
  record: ArbitrationRecord,
): ClaimRefusal {
  if (seen === null) return null;
  if (seen.pairId !== record.pairId) return 'the share belongs to another pair';
  if (seen.version > record.version) return 'the record on the share is older than one this server has seen';
  if (seen.lockId !== record.lockId) return 'this lock file is not the one that this server knows';
  if (seen.version === record.version && seen.claimId !== record.claimId)
    return 'the record on the share differs from the one of the same version that this server has seen';
  return null;
}

/** The ids generated for one claim. Those that are not needed are discarded. */
export type FreshIds = Readonly<{ claimId: ClaimId; pairId: PairId; lockId: LockId }>;

/** Returns an epoch above those of R and the journal, and above every one seen. */
const nextEpoch = (record: ArbitrationRecord | null, store: StoreView, seen: Epoch): Epoch =>
  epoch(Math.max(record?.epoch ?? 0, store.stamp.epoch, store.recordSeen?.epoch ?? 0, seen) + 1);

/**
 * Drafts the record of a claim. `record`: null if the pair is being founded. `keepsLockId`: false if the lock
 * file is new.
 */
export function claimDraft(
  me: ServerName,
  store: StoreView,
  base: Readonly<{ record: ArbitrationRecord | null; keepsLockId: boolean; seen: Epoch; ids: FreshIds }>,
): RecordDraft {
  const { record, ids } = base;
  return {
    pairId: record?.pairId ?? store.pairId ?? ids.pairId,
    lockId: record !== null && base.keepsLockId ? record.lockId : ids.lockId,
    epoch: nextEpoch(record, store, base.seen),
    claimId: ids.claimId,
    holder: me,
    inSync: { [me]: store.storeId },
    floor: { [store.storeId]: store.stamp },
    forced: record?.forced ?? [],
  };
}
