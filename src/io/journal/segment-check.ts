/** Checks a segment on the disk while the journal is in use. Source: PROTOCOL.md §2 Repair. */
import { basename } from 'node:path';
import { errorCode } from '../../base/index.ts';
import type { CheckStep } from '../../ports/index.ts';
import type { UncachedReader } from '../platform/index.ts';
import { isUnreadable, storageErrorReason } from './errors.ts';
import { scanEntries } from './scan.ts';
import { readSegmentHeader } from './segment-header.ts';
import type { Segment } from './segment.ts';

const STEP_BYTES = 512 * 1024;

/** Stops as soon as `isUnchanged` returns false: the segment was trimmed or cut, so its file may have other bytes. */
export async function* checkSegment(
  segment: Segment,
  reader: UncachedReader,
  isUnchanged: () => boolean,
): AsyncGenerator<CheckStep> {
  const { path, start, headerBytes, end, terminator } = segment;
  const read = async (at: number, length: number): Promise<Buffer | null> => {
    const reading = reader.with(path, (readAt) => readAt(at, length));
    await reading.catch(() => undefined);
    return isUnchanged() ? reading : null;
  };
  const damaged = (at: number, why: string): CheckStep => {
    segment.isDamaged = true;
    const text = `the journal is corrupt in ${basename(path)} at byte ${at}: ${why}`;
    return { bytes: STEP_BYTES, damage: [{ key: null, isOutsideState: true, why: text }] };
  };
  let at = 0;
  try {
    const first = await read(0, headerBytes);
    if (first === null) return;
    const reading = readSegmentHeader(first);
    // A reused file may still have the header of its earlier segment.
    if (reading.kind !== 'header' || !reading.header.terminator.equals(terminator))
      yield damaged(0, 'its header is wrong');
    at = headerBytes;
    for (let [position, size] = [start, STEP_BYTES]; at < end;) {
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
  } catch (error) {
    if (errorCode(error) !== 'ENOENT' && !isUnreadable(error)) throw error;
    yield damaged(at, `it can't be read (${storageErrorReason(error)})`);
  }
}
