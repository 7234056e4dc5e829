/** Reads the entries of a timeline. Segments may overlap after a crash, and each entry must follow the one before. */
import { open } from 'node:fs/promises';
import { nullIfMissing, required } from '../base/index.ts';
import {
  ENTRY_HEAD_BYTES,
  neededBytes,
  positionAfter,
  readEntry,
  viewEntries,
  type Entry,
  type JournalPosition,
} from '../core/replication/index.ts';
import { readSegmentStart } from '../io/journal/index.ts';
import type { Timeline } from './directory.ts';
import { archiveError } from './errors.ts';

/** A segment's file, and an offset in it. */
export type Place = Readonly<{ file: string; offset: number }>;

/** Returns false to stop before this entry. */
type OnEntry = (entry: Entry, place: Place) => boolean | Promise<boolean>;

/**
 * Passes on the entries after `start`, and returns the position after the last one that was taken. Rejects with
 * LS_ARCHIVE_DAMAGED if they end before they should. `resume`: the place of `start`, if it is known.
 */
export async function readEntriesAfter(
  { segments, facts, path }: Timeline,
  start: JournalPosition,
  onEntry: OnEntry,
  resume: Place | null = null,
): Promise<JournalPosition> {
  const reading = { position: start, isStopped: false };
  const take = async (file: string, bytes: Buffer, at: number): Promise<void> => {
    if (reading.isStopped) return;
    let end = at;
    // The broker keeps views of an entry, and the reader reuses its buffer.
    for (const entry of required(viewEntries(Buffer.from(bytes)), 'whole entries')) {
      const offset = end;
      end += entry.bytes.length;
      if (entry.seq <= reading.position.last.seq) continue;
      const next = positionAfter(reading.position, entry);
      if (typeof next === 'string') throw archiveError('LS_ARCHIVE_DAMAGED', file, next);
      const isTaken = onEntry(entry, { file, offset });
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
    const from = resume?.file === file ? { at: resume.offset, position: start } : undefined;
    await readSegmentStart(file, (bytes, at) => take(file, bytes, at), from).catch(nullIfMissing);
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

/** Passes on the entries from `first` through `last`, without a position to compare them with. `onEntry` returns false to stop. */
export async function readEntriesBetween(
  { segments, path }: Timeline,
  [first, last]: readonly [number, number],
  onEntry: (entry: Entry) => boolean,
): Promise<void> {
  for (let wanted = first; wanted <= last;) {
    const [before, file] = [wanted, segments.findLast(({ firstSeq }) => firstSeq <= wanted)?.path];
    if (file !== undefined)
      await readSegmentStart(file, (bytes) => {
        for (const entry of wanted > last ? [] : required(viewEntries(Buffer.from(bytes)), 'whole entries'))
          if (entry.seq === wanted && wanted <= last) wanted = onEntry(entry) ? wanted + 1 : Infinity;
        return Promise.resolve();
      }).catch(nullIfMissing);
    if (wanted === before)
      throw archiveError('LS_ARCHIVE_DAMAGED', file ?? path, `entry ${wanted} is missing or can't be read`);
  }
}

/** `offset`: where its segment probably has it. After a crash, another one may have it instead. */
export async function readEntryAt(timeline: Timeline, seq: number, offset: number): Promise<Entry> {
  const path = timeline.segments.findLast(({ firstSeq }) => firstSeq <= seq)?.path;
  const file = path === undefined ? null : await open(path, 'r').catch(nullIfMissing);
  try {
    const read = async (size: number): Promise<Buffer> => {
      const bytes = Buffer.alloc(size);
      return bytes.subarray(0, (await file?.read(bytes, 0, size, offset))?.bytesRead ?? 0);
    };
    const head = await read(ENTRY_HEAD_BYTES);
    const reading = readEntry(readEntry(head, 0).kind === 'short' ? await read(neededBytes(head)) : head, 0);
    if (reading.kind === 'entry' && reading.entry.seq === seq) return reading.entry;
  } finally {
    await file?.close();
  }
  const found: Entry[] = [];
  await readEntriesBetween(timeline, [seq, seq], (entry) => found.push(entry) > 0);
  return required(found[0], 'the entry that was read');
}
