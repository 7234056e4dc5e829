/**
 * Recovers a journal directory as the previous run left it, and reads and checks every entry. A torn tail is cut. It
 * may also be a damaged last entry, so a note of the cut comes first. If bytes that are known to be committed are bad,
 * that is damage: it is reported with its exact position, and nothing is changed.
 *
 *     bad bytes in a segment that another follows      damage: the next one is only started once this one is synced
 *     … in the last, at or below what is applied       damage: applied means committed
 *     … in the last, a later entry proves commitment   damage
 *     … in the last, otherwise                         torn: cut
 *
 * Source: PROTOCOL.md §2 Tail; REASONS.md A6, A15, E6.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '../../base/index.ts';
import { seq, type Seq } from '../../core/pair/index.ts';
import type { JournalPosition } from '../../core/replication/index.ts';
import { removeUnlessInUse, fsyncDirectory, openDurable, writeAll } from '../platform/index.ts';
import { noteBadTail } from './bad-tail.ts';
import { JournalCorruptError } from './errors.ts';
import { isZero, proofOfCommit } from './scan.ts';
import { SegmentReader } from './segment-reader.ts';
import { Segment, segmentName } from './segment.ts';

/** A tail that was cut because it was never completely written. */
export type TornTail = Readonly<{ file: string; offset: number; why: string }>;

export type RecoveredJournal = Readonly<{
  segments: Segment[];
  position: JournalPosition;
  torn: TornTail | null;
}>;

/**
 * Recovers the journal; everything found is durable when it fulfils. Rejects with `JournalCorruptError`, and then
 * no byte was changed. `committed`: the last entry that is known from elsewhere to be committed.
 */
export async function recoverJournal(directory: string, committed: Seq): Promise<RecoveredJournal> {
  const names = (await namesIn(directory)).sort();
  const segments: Segment[] = [];
  try {
    let torn: TornTail | null = null;
    let isClean = true;
    let position: JournalPosition | null = null;
    const files = names.filter((name) => /^\d{20}\.seg$/.test(name));
    for (const name of files) {
      const nextSegment = files[files.indexOf(name) + 1] ?? null;
      const found = await recoverSegment(join(directory, name), position, nextSegment);
      segments.push(found.segment);
      ({ position, torn, isClean } = found);
    }
    if (position === null) throw new JournalCorruptError(directory, 0, 'there is no segment');
    if (position.last.seq < committed)
      throw new JournalCorruptError(
        segments.at(-1)?.path ?? directory,
        segments.at(-1)?.end ?? 0,
        `it ends with entry ${position.last.seq}, but entry ${committed} has already been applied`,
      );
    // Unfinished segments of the previous run. Nothing in them was ever acknowledged.
    for (const name of names) if (name.endsWith('.new')) await removeUnlessInUse(join(directory, name));
    if (!isClean) await noteBadTail(directory, position.last.seq);
    if (torn !== null) await segments.at(-1)?.truncate(position.last.seq, torn.offset);
    else await segments.at(-1)?.terminate();
    for (const segment of segments) await segment.sync();
    await fsyncDirectory(directory);
    return { segments, position, torn };
  } catch (error) {
    for (const segment of segments) await segment.close();
    throw error;
  }
}

/**
 * `nextSegment`: the segment after this one, which was only started once this one was durable. Null for the last
 * segment, whose entries are written again. `isClean`: the terminator follows the last entry. Without it, entries may have
 * been zeroed or truncated.
 */
async function recoverSegment(
  path: string,
  before: JournalPosition | null,
  nextSegment: string | null,
): Promise<{ segment: Segment; position: JournalPosition; torn: TornTail | null; isClean: boolean }> {
  const handle = await openDurable(path);
  try {
    const reader = await SegmentReader.of(path, handle);
    const reading = await reader.header();
    if (reading.kind !== 'header') throw new JournalCorruptError(path, 0, reading.why);
    const { header, size } = reading;
    const { start, terminator } = header;
    if (!path.endsWith(segmentName(start.last.seq + 1)))
      throw new JournalCorruptError(path, 0, `its header belongs to ${segmentName(start.last.seq + 1)}`);
    if (before !== null && (before.last.seq !== start.last.seq || before.chain !== start.chain))
      throw new JournalCorruptError(
        path,
        0,
        `it follows entry ${start.last.seq}, but the previous segment ends with entry ${before.last.seq}`,
      );
    const segment = new Segment(path, handle, header, size);
    // After a failed sync, the system treats pages as clean that are on no disk, and a later sync reports
    // nothing. The bytes that were read are therefore written again. This is only needed in the last segment,
    // because the earlier ones were durable before the next one was started.
    const { position, end, why } = await reader.entries(
      size,
      start,
      (entry) => segment.recordEntry(entry),
      async (bytes, at) => {
        if (nextSegment === null) await writeAll(handle, [bytes], at);
      },
    );
    const { bytes: written, isEnded } = await reader.written(end, terminator);
    if (written.length === 0 || (!isEnded && isZero(written)))
      return { segment, position, torn: null, isClean: isEnded };
    const bad = seq(position.last.seq + 1);
    if (nextSegment !== null) throw new JournalCorruptError(path, end, `${why}, but ${nextSegment} follows`);
    const proof = proofOfCommit(written, bad);
    if (proof === 'unclear')
      throw new JournalCorruptError(
        path,
        end,
        `${why}, and the rest of the file does not show whether entry ${bad} was committed`,
      );
    if (proof !== null)
      throw new JournalCorruptError(
        path,
        end,
        `${why}, but entry ${proof.seq} shows that entry ${bad} was committed`,
      );
    return { segment, position, torn: { file: path, offset: end, why }, isClean: false };
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** A missing journal counts as damaged, not as unusable. */
const namesIn = async (directory: string): Promise<string[]> =>
  (await readdir(directory).catch(nullIfMissing)) ?? [];
