/** Rule Clear: two stores that an operator has cleared found their pair anew. Source: PROTOCOL.md §2 Clear. */
import type { Hello } from './frames.ts';
import type { ArbitrationRecord, Mark, StoreView } from './model.ts';

/** `peer`: null if there is no channel. */
export const areBothCleared = (
  record: ArbitrationRecord,
  store: StoreView,
  peer: StoreView | null,
): boolean =>
  [store, peer].every(
    (one) => one?.clearedOf === record.pairId && !Object.values(record.inSync).includes(one.storeId),
  );

/** The peer's hello may be older than its report. */
export const isStillCleared = (peer: Hello | undefined): boolean =>
  peer?.report.present === 'WAITING' && peer.report.stamp.seq === 0;

/** A mark never falls, so that of the previous pair stays until the new one commits. */
export const isMarkCleared = (mark: Mark, record: ArbitrationRecord, store: StoreView): boolean =>
  record.floor[store.storeId]?.seq === 0 && mark.stamp.epoch < record.epoch;
