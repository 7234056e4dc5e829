/**
 * Reads an archived segment, which no server writes any more: a journal's tail that was cut off, or part of a store
 * that was set aside.
 */
import { open } from 'node:fs/promises';
import type { Entry, JournalPosition } from '../../core/replication/index.ts';
import { JournalCorruptError } from './errors.ts';
import { SegmentReader } from './segment-reader.ts';

/** Receives entries, whose bytes are valid until the promise has fulfilled. */
type OnEntries = (entries: readonly Entry[], start: JournalPosition) => Promise<void>;

/** The position before the first entry. Rejects with `JournalCorruptError` if the file is not a segment. */
export const archivedSegmentStart = (path: string): Promise<JournalPosition> =>
  withReader(path, async (reader) => (await headerOf(path, reader)).start);

/**
 * Reads the entries, some at a time, up to the first invalid one, and returns the position after the last.
 * Rejects like `archivedSegmentStart`.
 */
export const readArchivedSegment = (path: string, onEntries: OnEntries): Promise<JournalPosition> =>
  withReader(path, async (reader) => {
    const { start, size } = await headerOf(path, reader);
    let found: Entry[] = [];
    const { position } = await reader.entries(
      size,
      start,
      (entry) => void found.push(entry),
      async () => {
        const entries = found;
        found = [];
        await onEntries(entries, start);
      },
    );
    return position;
  });

async function withReader<T>(path: string, read: (reader: SegmentReader) => Promise<T>): Promise<T> {
  const handle = await open(path, 'r');
  try {
    return await read(await SegmentReader.of(path, handle));
  } finally {
    await handle.close();
  }
}

async function headerOf(
  path: string,
  reader: SegmentReader,
): Promise<{ start: JournalPosition; size: number }> {
  const reading = await reader.header();
  if (reading.kind !== 'header') throw new JournalCorruptError(path, 0, reading.why);
  return { start: reading.header.start, size: reading.size };
}
