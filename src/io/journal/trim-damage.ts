/**
 * Trims a closed journal past damaged entries that the state already contains, so that the store stays complete.
 * Source: PROTOCOL.md §2 Repair.
 */
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { seq, type Seq } from '../../core/pair/index.ts';
import { epochAt, epochsThrough } from '../../core/replication/index.ts';
import { createDurable, fsyncDirectory, platform, renameDurably, writeAll } from '../platform/index.ts';
import { isUnreadable } from './errors.ts';
import { readHeaderCopy } from './header-copy.ts';
import { readAll } from './read-file.ts';
import { proofOfCommit, scanEntries } from './scan.ts';
import {
  DISK_BLOCK_BYTES,
  encodeSegmentHeader,
  readSegmentHeader,
  type SegmentHeader,
} from './segment-header.ts';
import { segmentName } from './segment.ts';

/** Returns false if nothing was changed. After a crash, the next call completes it. */
export async function trimDamage(directory: string, applied: Seq): Promise<boolean> {
  const names = (await readdir(directory).catch(() => []))
    .filter((name) => /^\d{20}\.seg$/.test(name) && name <= segmentName(applied + 1))
    .sort();
  const last = names.at(-1);
  if (last === undefined) return false;
  const bytes = await readableBytes(join(directory, last)).catch(() => null);
  const kept = bytes && intactEnd(bytes, last, applied, await readHeaderCopy(directory));
  if (kept === null) return false;
  const first = segmentName(kept.start.last.seq + 1);
  const isRewritten = first !== last || kept.isHeaderLost;
  if (isRewritten) {
    const path = join(directory, first);
    await platform.remove(`${path}.new`, { force: true });
    const handle = await createDurable(`${path}.new`);
    await writeAll(handle, [encodeSegmentHeader(kept), kept.entries, kept.terminator], 0).finally(() =>
      handle.close(),
    );
    await renameDurably(`${path}.new`, path);
  }
  const older = names.filter((name) => name < first);
  for (const name of older) await platform.remove(join(directory, name), { force: true });
  await fsyncDirectory(directory);
  return isRewritten || older.length > 0;
}

/** Returns the file with zeros for the blocks that the disk can't read. */
async function readableBytes(path: string): Promise<Buffer> {
  const handle = await open(path, 'r');
  const read = async (at: number, size: number): Promise<Buffer> => {
    try {
      return await readAll(handle, at, size);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      if (size <= DISK_BLOCK_BYTES) return Buffer.alloc(size);
      const half = DISK_BLOCK_BYTES * Math.ceil(size / DISK_BLOCK_BYTES / 2);
      return Buffer.concat([await read(at, half), await read(at + half, size - half)]);
    }
  };
  try {
    return await read(0, (await handle.stat()).size);
  } finally {
    await handle.close();
  }
}

type IntactEnd = SegmentHeader & Readonly<{ entries: Buffer; isHeaderLost: boolean }>;

/** Returns the entries of a segment after its last damage; null if the journal needs an earlier one. */
function intactEnd(bytes: Buffer, name: string, applied: Seq, copy: SegmentHeader | null): IntactEnd | null {
  const isOwn = ({ start }: SegmentHeader): boolean => segmentName(start.last.seq + 1) === name;
  const reading = readSegmentHeader(bytes);
  const own = reading.kind === 'header' && isOwn(reading.header) ? reading.header : null;
  const header = own ?? (copy !== null && isOwn(copy) ? withOwnEpochs(copy) : null);
  if (header === null) return null;
  const { terminator } = header;
  for (let [at, start] = [encodeSegmentHeader(header).length, header.start]; ;) {
    const {
      position: { last, epochs },
      end,
    } = scanEntries(bytes, at, start, () => undefined);
    // A message may contain the bytes of entries, but its sender can't know the terminator.
    if (last.seq >= applied)
      return bytes.indexOf(terminator, end) === end
        ? { start, terminator, entries: bytes.subarray(at, end), isHeaderLost: own === null }
        : null;
    const next = proofOfCommit(bytes.subarray(end), seq(last.seq + 1), 0);
    if (next === null || next === 'unclear' || next.seq > applied + 1) return null;
    // The table of epochs needs every claim.
    const hasAllClaims = last.seq > 0 && next.epoch === last.epoch + (next.kind === 'claim' ? 1 : 0);
    const isInCopy = copy?.start.epochs.some(({ epoch }) => epoch === next.epoch) === true;
    if (!hasAllClaims && !isInCopy) return null;
    const before = seq(next.seq - 1);
    const table = isInCopy ? epochsThrough(copy.start.epochs, before) : epochs;
    at = next.bytes.byteOffset - bytes.byteOffset;
    start = { last: { epoch: epochAt(table, before), seq: before }, chain: next.before, epochs: table };
  }
}

const withOwnEpochs = ({ start, terminator }: SegmentHeader): SegmentHeader => ({
  start: { ...start, epochs: epochsThrough(start.epochs, start.last.seq) },
  terminator,
});
