/**
 * Trims a closed journal past damaged entries that the state already contains, so that the store stays complete.
 * Source: PROTOCOL.md §2 Repair.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { seq, type Seq } from '../../core/pair/index.ts';
import { createDurable, fsyncDirectory, platform, renameDurably, writeAll } from '../platform/index.ts';
import { proofOfCommit, scanEntries } from './scan.ts';
import { encodeSegmentHeader, readSegmentHeader, type SegmentHeader } from './segment-header.ts';
import { segmentName } from './segment.ts';

/** Returns false if nothing was changed. After a crash, the next call completes it. */
export async function trimDamage(directory: string, applied: Seq): Promise<boolean> {
  const names = (await readdir(directory).catch(() => []))
    .filter((name) => /^\d{20}\.seg$/.test(name) && name <= segmentName(applied + 1))
    .sort();
  const last = names.at(-1);
  const bytes = last === undefined ? null : await readFile(join(directory, last)).catch(() => null);
  const kept = bytes && intactEnd(bytes, applied);
  if (kept === null) return false;
  const first = segmentName(kept.start.last.seq + 1);
  if (first !== last) {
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
  return older.length > 0;
}

/** Returns the entries of a segment after its last damage; null if the journal needs an earlier one. */
function intactEnd(bytes: Buffer, applied: Seq): (SegmentHeader & Readonly<{ entries: Buffer }>) | null {
  const reading = readSegmentHeader(bytes);
  if (reading.kind !== 'header') return null;
  const { terminator } = reading.header;
  for (let [at, start] = [reading.size, reading.header.start]; ;) {
    const {
      position: { last, epochs },
      end,
    } = scanEntries(bytes, at, start, () => undefined);
    // A message may contain the bytes of entries, but its sender can't know the terminator.
    if (last.seq >= applied)
      return bytes.indexOf(terminator, end) === end
        ? { start, terminator, entries: bytes.subarray(at, end) }
        : null;
    const next = proofOfCommit(bytes.subarray(end), seq(last.seq + 1), 0);
    if (next === null || next === 'unclear' || next.seq > applied + 1) return null;
    // The table of epochs needs every claim.
    if (last.seq === 0 || next.epoch !== last.epoch + (next.kind === 'claim' ? 1 : 0)) return null;
    at = next.bytes.byteOffset - bytes.byteOffset;
    start = { last: { epoch: last.epoch, seq: seq(next.seq - 1) }, chain: next.before, epochs };
  }
}
