/**
 * Reads an archived segment, which no server writes any more: a journal's tail that was cut off, or part of a store
 * that was set aside.
 */
import { open } from 'node:fs/promises';
import { basename } from 'node:path';
import { epoch, seq } from '../../core/pair/index.ts';
import { journalStart, sizeOfEntry, type Entry, type JournalPosition } from '../../core/replication/index.ts';
import { isZero, proofOfCommit, scanEntries } from './scan.ts';
import { newTerminator } from './segment-header.ts';
import { SegmentReader } from './segment-reader.ts';

/** Receives entries, whose bytes are valid until the promise has fulfilled. */
type OnEntries = (entries: readonly Entry[], start: JournalPosition) => Promise<void>;

/** The position after the last readable entry. `isEnd`: false if unreadable ones may follow. */
type ArchivedEnd = JournalPosition & Readonly<{ isEnd: boolean }>;

/**
 * Reads the entries, some at a time, and skips damaged ones. The epoch table is then missing their claims.
 * Rejects with `JournalCorruptError` if the disk can't read the file.
 */
export const readArchivedSegment = (path: string, onEntries: OnEntries): Promise<ArchivedEnd> =>
  withReader(path, async (reader) => {
    const reading = await reader.header();
    const { start, terminator } =
      reading.kind === 'header' ? reading.header : { start: startByName(path), terminator: newTerminator() };
    const found: Entry[] = [];
    const read = (at: number, from: JournalPosition) =>
      reader.entries(
        at,
        from,
        (entry) => void found.push(entry),
        () => onEntries(found.splice(0), start),
      );
    let { position, end } =
      reading.kind === 'header' ? await read(reading.size, start) : { position: start, end: 0 };
    const { bytes, isEnded } = await reader.written(end, terminator);
    for (const offset = end; ;) {
      const rest = bytes.subarray(end - offset);
      if (end > 0 && (rest.length === 0 || (!isEnded && isZero(rest)))) return { ...position, isEnd: true };
      const next = nextIntact(rest, position, end === 0);
      if (next === null) return { ...position, isEnd: false };
      ({ position, end } = await read(end + next.at, next.from));
    }
  });

/**
 * Reads the entries up to the first one that is missing or damaged, and returns the position there; null if the header is
 * damaged. The file may still grow. `onBytes` gets whole entries, which are valid until it has fulfilled, and their offset.
 * `from`: where an earlier reading has ended.
 */
export const readSegmentStart = (
  path: string,
  onBytes: (bytes: Buffer, at: number) => Promise<void>,
  from?: Readonly<{ at: number; position: JournalPosition }>,
): Promise<JournalPosition | null> =>
  withReader(path, async (reader) => {
    if (from !== undefined)
      return (await reader.entries(from.at, from.position, () => undefined, onBytes)).position;
    const reading = await reader.header();
    if (reading.kind !== 'header') return null;
    return (await reader.entries(reading.size, reading.header.start, () => undefined, onBytes)).position;
  });

const startByName = (path: string): JournalPosition => ({
  ...journalStart,
  last: { ...journalStart.last, seq: seq((Number.parseInt(basename(path), 10) || 1) - 1) },
});

/**
 * Finds the first entry behind the damage with which `bytes` begin. A damaged message may itself contain the bytes of
 * entries. So an entry counts only if it directly follows the damaged entry or header, or leads to the end of the segment.
 */
function nextIntact(
  bytes: Buffer,
  { last, epochs }: JournalPosition,
  isHeader: boolean,
): Readonly<{ at: number; from: JournalPosition }> | null {
  const size = sizeOfEntry(bytes, 0);
  for (let skipped = 1; ;) {
    const entry = proofOfCommit(bytes, seq(last.seq + (isHeader ? 0 : 1)), 0, skipped);
    if (entry === null || entry === 'unclear') return null;
    const at = entry.bytes.byteOffset - bytes.byteOffset;
    const before = { epoch: epoch(entry.epoch - (entry.kind === 'claim' ? 1 : 0)), seq: seq(entry.seq - 1) };
    const from = { last: before, chain: entry.before, epochs };
    if (at === size || (isHeader && before.seq === last.seq)) return { at, from };
    const { end } = scanEntries(bytes, at, from, () => undefined);
    if (end === bytes.length) return { at, from };
    skipped = Math.max(end, at + 1);
  }
}

async function withReader<T>(path: string, read: (reader: SegmentReader) => Promise<T>): Promise<T> {
  const handle = await open(path, 'r');
  try {
    return await read(await SegmentReader.of(path, handle));
  } finally {
    await handle.close();
  }
}
