/**
 * Rule Stop: the last active server that stops cleanly leaves the end of its journal on the share. If the
 * other server is missing nothing else, it may become active although the record does not name it. Source:
 * PROTOCOL.md §2 Stop; REASONS.md J1 to J4.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { isCloneOfHolder } from './clone.ts';
import {
  isNewer,
  type ArbitrationRecord,
  type JournalEnd,
  type LockId,
  type PairId,
  type ShareReading,
  type StoreView,
  type Version,
} from './model.ts';

/** The note on the share. It is valid only for the record of exactly this version. */
export type StopNote = Readonly<{ pairId: PairId; lockId: LockId; version: Version; end: JournalEnd }>;

/**
 * Returns the note of a server that has stopped, under the current record. Null if the record names the other
 * server too, or another holder.
 */
export function stopNoteOf(me: ServerName, reading: ShareReading, end: JournalEnd): StopNote | null {
  if (reading.kind !== 'record') return null;
  const { pairId, lockId, version, holder, inSync } = reading.record;
  const isLast = holder === me && inSync[me] !== undefined && inSync[otherServer(me)] === undefined;
  return isLast ? { pairId, lockId, version, end } : null;
}

/**
 * Returns the server whose note this server looks for. Null if the record names this server or there is no
 * record.
 */
export const stopNoteAuthor = (me: ServerName, reading: ShareReading): ServerName | null =>
  reading.kind === 'record' && reading.record.inSync[me] === undefined ? reading.record.holder : null;

/** Adds the note to the reading if it was written under this record. */
export function withStopNote(reading: ShareReading, note: StopNote | null): ShareReading {
  if (reading.kind !== 'record' || note === null) return reading;
  const { pairId, lockId, version } = reading.record;
  const counts = note.version === version && note.pairId === pairId && note.lockId === lockId;
  return counts ? { ...reading, left: note.end } : reading;
}

/**
 * Returns true if the store is missing at most the entries in the note. The server appends them before it
 * claims, and compares the checksums.
 */
export const reachesEnd = (store: StoreView, record: ArbitrationRecord, left: JournalEnd): boolean =>
  !isCloneOfHolder(store.storeId, record) &&
  !isNewer(left.after, store.stamp) &&
  !isNewer(store.stamp, left.last);

/** Returns true if the reading has a note that lets this store in. */
export const isLetInBy = (reading: ShareReading, store: StoreView): boolean =>
  reading.kind === 'record' && reading.left !== undefined && reachesEnd(store, reading.record, reading.left);
