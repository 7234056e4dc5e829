/**
 * `header.copy` has the header of the segment in which the last checkpoint ends, but with the epoch table through that
 * checkpoint. A start needs it only to trim past a damaged header or claim. Committed epochs never change, so an old
 * copy is never wrong. Source: PROTOCOL.md §2 Repair.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createDurable, renameDurably, SHORT_WAIT_MS, writeAll } from '../platform/index.ts';
import { encodeSegmentHeader, readSegmentHeader, type SegmentHeader } from './segment-header.ts';

const NAME = 'header.copy';

export async function writeHeaderCopy(directory: string, header: SegmentHeader): Promise<void> {
  const path = join(directory, NAME);
  const handle = await createDurable(`${path}.new`);
  await writeAll(handle, [encodeSegmentHeader(header)], 0).finally(() => handle.close());
  await renameDurably(`${path}.new`, path, SHORT_WAIT_MS);
}

/** Returns null if there is no good one. */
export async function readHeaderCopy(directory: string): Promise<SegmentHeader | null> {
  const reading = await readFile(join(directory, NAME)).then(readSegmentHeader, () => null);
  return reading?.kind === 'header' ? reading.header : null;
}
