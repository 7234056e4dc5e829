/**
 * Creates and opens a journal's directory.
 * Source: PROTOCOL.md §1, §2 Tail, §5.
 */
import { seq, type Seq } from '../../core/pair/index.ts';
import type { JournalPosition } from '../../core/replication/index.ts';
import type { Journal } from '../../ports/index.ts';
import { fsyncDirectory, makePrivateDirectory } from '../platform/index.ts';
import { badTailIn } from './bad-tail.ts';
import { JournalCorruptError } from './errors.ts';
import { FileJournal } from './file-journal.ts';
import type { JournalOptions } from './options.ts';
import { recoverJournal, type TornTail } from './recovery.ts';
import { Segment } from './segment.ts';
import { SegmentPool } from './segment-pool.ts';

export type JournalPaths = Readonly<{
  directory: string;
  /** Where rule Tail keeps the entries that it cuts. Created when it is first needed. */
  cutDirectory: string;
  options: JournalOptions;
}>;

export type JournalOpenResult = Readonly<
  | { kind: 'opened'; journal: Journal; torn: TornTail | null }
  /** Nothing was changed. `offset`: where the damage starts in `file`, in bytes. */
  | { kind: 'damaged'; file: string; offset: number; why: string }
>;

/**
 * Reads and checks the whole journal, cuts a torn tail, and syncs, so that everything in it is durable when
 * it fulfils. `committed`: the last entry that the state shows to be committed (its `appliedSeq`). A journal
 * without this entry is damaged.
 */
export async function openJournal(paths: JournalPaths, committed: Seq = seq(0)): Promise<JournalOpenResult> {
  try {
    const { segments, position, torn } = await recoverJournal(paths.directory, committed);
    const pool = new SegmentPool(paths.directory, paths.options.segmentSize);
    const journal = new FileJournal({ ...paths, pool }, segments, position);
    journal.badTailAfter = await badTailIn(paths.directory);
    return { kind: 'opened', journal, torn };
  } catch (error) {
    if (!(error instanceof JournalCorruptError)) throw error;
    const { file, offset, why } = error;
    return { kind: 'damaged', file, offset, why };
  }
}

/** Creates an empty journal that starts after `start`. Durable when it fulfils, except for the directory's own name. */
export async function createJournal(paths: JournalPaths, start: JournalPosition): Promise<Journal> {
  await makePrivateDirectory(paths.directory);
  await fsyncDirectory(paths.directory);
  const pool = new SegmentPool(paths.directory, paths.options.segmentSize);
  pool.prepare(() => Infinity);
  await pool.settled();
  const segment = await Segment.create(paths.directory, start, pool.take());
  return new FileJournal({ ...paths, pool }, [segment], start);
}
