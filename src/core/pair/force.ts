/**
 * Rule Force: a claim based on an operator's decision instead of the record. Its epoch and version are far above
 * everything ever seen, and the record keeps who forced it and why. Source: PROTOCOL.md §2 Force; REASONS.md A11,
 * C9.
 */
import type { ServerName } from '../../base/index.ts';
import { claimDraft, haltText, type FreshIds } from './claim.ts';
import {
  epoch,
  version,
  type ArbitrationRecord,
  type Epoch,
  type RecordDraft,
  type ShareReading,
  type StoreView,
  type Version,
} from './model.ts';

/** Distance between a forced claim and everything seen, so that nothing overlooked comes close. */
const FORCE_MARGIN = 1000;

export type ForceRequest = Readonly<{ by: string; why: string; at: string }>;

/**
 * Returns null if forcing may be tried. If the peer is connected and active, it has the messages, and forcing
 * would lose them.
 */
export function mayForce(store: StoreView, peerServes: boolean): string | null {
  if (peerServes) return 'the other server is connected and active';
  if (store.failedSeq !== undefined) return `${haltText(store.failedSeq)}, because of a bug`;
  return store.isComplete
    ? null
    : 'this store is damaged, or a full synchronisation into it has not finished, so it has only part of the messages';
}

export function forceClaim(
  me: ServerName,
  store: StoreView,
  base: Readonly<{ reading: ShareReading; seen: Epoch; ids: FreshIds; request: ForceRequest }>,
): { draft: RecordDraft; replaces: Version; above: Version } {
  const record: ArbitrationRecord | null = base.reading.kind === 'record' ? base.reading.record : null;
  const newest = Math.max(record?.version ?? 0, store.recordSeen?.version ?? 0);
  const draft = claimDraft(me, store, {
    record: record !== null && record.pairId === (store.pairId ?? record.pairId) ? record : store.recordSeen,
    keepsLockId: record !== null,
    seen: base.seen,
    ids: base.ids,
  });
  const raised = epoch(draft.epoch + FORCE_MARGIN);
  return {
    draft: { ...draft, epoch: raised, forced: [...draft.forced, { ...base.request, epoch: raised }] },
    replaces: record?.version ?? version(0),
    above: version(newest + FORCE_MARGIN),
  };
}

/** Returns the first entry that was written after the last forced claim; 0 if none was forced. */
export function forcedSeqOf({ recordSeen, epochs }: StoreView): number {
  const forced = recordSeen?.forced.at(-1);
  return forced === undefined
    ? 0
    : (epochs.find((start) => start.epoch >= forced.epoch)?.firstSeq ?? Infinity);
}
