/**
 * Reads an archived segment, which no server writes any more: a journal's tail that was cut off, or part of a store
 * that was set aside.
 */
import { open } from 'node:fs/promises';
import type { Entry, Position } from '../../core/replication/index.ts';
import { JournalDamage } from './faults.ts';
import { SegmentWalk } from './segment-walk.ts';

/** Receives entries, whose bytes are valid until the promise has fulfilled. */
type Take = (entries: readonly Entry[], start: Position) => Promise<void>;

/** The position before the first entry. Rejects with `JournalDamage` if the file is not a segment. */
export const keptSegmentStart = (path: string): Promise<Position> =>
  within(path, async (walk) => (await headerOf(path, walk)).start);

/**
 * Reads the entries, some at a time, up to the first invalid one, and returns the position after the last.
 * Rejects like `keptSegmentStart`.
 */
export const readKeptSegment = (path: string, take: Take): Promise<Position> =>
  within(path, async (walk) => {
    const { start, size } = await headerOf(path, walk);
    let found: Entry[] = [];
    const { position } = await walk.entries(
      size,
      start,
      (entry) => void found.push(entry),
      async () => {
        const entries = found;
        found = [];
        await take(entries, start);
      },
    );
    return position;
  });

async function within<T>(path: string, read: (walk: SegmentWalk) => Promise<T>): Promise<T> {
  const handle = await open(path, 'r');
  try {
    return await read(await SegmentWalk.of(path, handle));
  } finally {
    await handle.close();
  }
}

async function headerOf(path: string, walk: SegmentWalk): Promise<{ start: Position; size: number }> {
  const reading = await walk.header();
  if (reading.kind !== 'header') throw new JournalDamage(path, 0, reading.why);
  return { start: reading.header.start, size: reading.size };
}
