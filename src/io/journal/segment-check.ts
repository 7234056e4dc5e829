/** Checks a segment on the disk while the journal is in use. Source: PROTOCOL.md §2 Repair. */
import { basename } from 'node:path';
import type { CheckStep } from '../../ports/index.ts';
import type { UncachedReader } from '../platform/index.ts';
import { scanEntries } from './scan.ts';
import { readSegmentHeader } from './segment-header.ts';
import type { Segment } from './segment.ts';

const STEP_BYTES = 512 * 1024;

/** Stops as soon as `isUnchanged` returns false: the segment was trimmed or cut, so its file may have other bytes. */
export async function* checkSegment(
  { path, start, headerBytes, end }: Segment,
  reader: UncachedReader,
  isUnchanged: () => boolean,
): AsyncGenerator<CheckStep> {
  const read = async (at: number, length: number): Promise<Buffer | null> => {
    const reading = reader.with(path, (readAt) => readAt(at, length));
    await reading.catch(() => undefined);
    return isUnchanged() ? reading : null;
  };
  const damaged = (at: number, why: string): CheckStep => ({
    bytes: STEP_BYTES,
    damage: [
      {
        key: null,
        isOutsideState: true,
        why: `the journal is corrupt in ${basename(path)} at byte ${at}: ${why}`,
      },
    ],
  });
  const header = await read(0, headerBytes);
  if (header !== null && readSegmentHeader(header).kind !== 'header') yield damaged(0, 'its header is wrong');
  for (let [at, position, size] = [headerBytes, start, STEP_BYTES]; at < end;) {
    const bytes = await read(at, Math.min(size, end - at));
    if (bytes === null) return;
    const scan = scanEntries(bytes, 0, position, () => undefined);
    const isLast = at + size >= end;
    at += scan.end;
    if (at < end && (isLast || !scan.isShort)) {
      yield damaged(at, scan.why);
      return;
    }
    // A single entry may be longer than a step.
    [position, size] = [scan.position, scan.end === 0 ? 4 * size : STEP_BYTES];
    yield { bytes: bytes.length, damage: [] };
  }
}
