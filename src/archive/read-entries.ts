/** Reads the entries of a timeline. Segments may overlap after a crash, and each entry must follow the one before. */
import { nullIfMissing, required } from '../base/index.ts';
import { positionAfter, viewEntries, type Entry, type JournalPosition } from '../core/replication/index.ts';
import { readSegmentStart } from '../io/journal/index.ts';
import type { Timeline } from './directory.ts';
import { archiveError } from './errors.ts';

/** Returns false to stop before this entry. */
type OnEntry = (entry: Entry) => boolean | Promise<boolean>;

/**
 * Passes on the entries after `start`, and returns the position after the last one that was taken. Rejects with
 * LS_ARCHIVE_DAMAGED if they end before they should.
 */
export async function readEntriesAfter(
  { segments, facts, path }: Timeline,
  start: JournalPosition,
  onEntry: OnEntry,
): Promise<JournalPosition> {
  const reading = { position: start, isStopped: false };
  const take = async (file: string, bytes: Buffer): Promise<void> => {
    if (reading.isStopped) return;
    // The broker keeps views of an entry, and the reader reuses its buffer.
    for (const entry of required(viewEntries(Buffer.from(bytes)), 'whole entries')) {
      if (entry.seq <= reading.position.last.seq) continue;
      const next = positionAfter(reading.position, entry);
      if (typeof next === 'string') throw archiveError('LS_ARCHIVE_DAMAGED', file, next);
      const isTaken = onEntry(entry);
      reading.isStopped = !(typeof isTaken === 'boolean' ? isTaken : await isTaken);
      if (reading.isStopped) return;
      reading.position = next;
    }
  };
  for (let previous = -1; ;) {
    const wanted = reading.position.last.seq + 1;
    const index = segments.findLastIndex(({ firstSeq }) => firstSeq <= wanted);
    const file = segments[index]?.path;
    if (file === undefined || index === previous) {
      if (index === segments.length - 1 && wanted > facts.complete.seq) return reading.position;
      throw archiveError('LS_ARCHIVE_DAMAGED', file ?? path, `entry ${wanted} is missing or can't be read`);
    }
    await readSegmentStart(file, (bytes) => take(file, bytes)).catch(nullIfMissing);
    if (reading.isStopped) return reading.position;
    previous = index;
  }
}

/** Returns the position after the last entry that can be read; null if no segment can. */
export async function endOf({ segments }: Timeline): Promise<JournalPosition | null> {
  for (const { path } of segments.toReversed()) {
    const position = await readSegmentStart(path, () => Promise.resolve()).catch(nullIfMissing);
    if (position !== null) return position;
  }
  return null;
}
