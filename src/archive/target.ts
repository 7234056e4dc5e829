/** Finds the point between two entries to which an operator wants to restore. */
import { required, zonedText } from '../base/index.ts';
import { timeOfEntry } from '../core/broker/index.ts';
import { readBackupHead, type BackupHead } from '../rescue/index.ts';
import type { Base, Timeline } from './directory.ts';
import { ArchiveError, archiveError } from './errors.ts';
import { endOf, readEntriesAfter } from './read-entries.ts';
import type { Progress } from './restored-state.ts';

/** Everything before this time or entry. Null: everything. */
export type Before = Readonly<{ time: number } | { entry: number }> | null;

/** `through`: the last entry. `at`: until when that is everything, if that is known. */
export type Target = Readonly<{ timeline: Timeline; through: number; at: number | null }>;

export async function findTarget(
  all: readonly Timeline[],
  { before, timeline: number }: Readonly<{ before: Before; timeline?: number | undefined }>,
  progress?: Progress,
): Promise<Target> {
  const timelines = all.filter((one) => one.bases.length > 0 && (number ?? one.number) === one.number);
  const newest = timelines.at(-1);
  if (newest === undefined && number !== undefined)
    throw archiveError('LS_ARCHIVE_NOT_COVERED', `timeline ${number}`, 'lockstep archive status lists them');
  if (newest === undefined)
    throw archiveError('LS_ARCHIVE_NOT_COVERED', 'any moment yet', 'It still needs its first base backup');
  if (before === null) {
    // Damage at the end must not shorten the result unnoticed.
    const through = Math.max(await lastSeqOf(newest), newest.facts.complete.seq);
    return { timeline: newest, through, at: newest.facts.complete.at };
  }
  return 'time' in before ? atTime(timelines, before.time, progress) : atEntry(timelines, before.entry);
}

/** The entries lead past a base backup that is damaged. If all are, it rejects with the error of the newest. */
export async function newestReadable(
  bases: readonly Base[],
  read: (path: string) => Promise<BackupHead>,
): Promise<Readonly<{ base: Base; head: BackupHead }>> {
  const errors: unknown[] = [];
  for (const base of bases.toReversed())
    try {
      return { base, head: await read(base.path) };
    } catch (error) {
      errors.push(error);
    }
  throw required(errors[0], 'a base backup before the target');
}

const firstBase = ({ bases }: Timeline): Base => required(bases[0], 'a base backup');

const lastSeqOf = async (timeline: Timeline): Promise<number> =>
  Math.max((await endOf(timeline))?.last.seq ?? 0, timeline.bases.at(-1)?.seq ?? 0);

async function atEntry(timelines: readonly Timeline[], entry: number): Promise<Target> {
  const [ranges, found] = [[] as string[], [] as Timeline[]];
  for (const timeline of timelines) {
    const [first, last] = [firstBase(timeline).seq + 1, (await lastSeqOf(timeline)) + 1];
    if (first <= entry && entry <= last) found.push(timeline);
    ranges.push(`${first} to ${last}`);
  }
  const [timeline] = found;
  // After a fork, the number names two different entries.
  if (found.length > 1)
    throw archiveError('LS_ARCHIVE_TIMELINES', found.map(({ number }) => number).join(' and '));
  if (timeline !== undefined) return { timeline, through: entry - 1, at: null };
  throw archiveError(
    'LS_ARCHIVE_NOT_COVERED',
    'that entry',
    `It covers entries ${ranges.join(', and ')}. For a later one, check with lockstep archive status that it is running and current`,
  );
}

async function atTime(timelines: readonly Timeline[], time: number, progress?: Progress): Promise<Target> {
  const bases = timelines.flatMap((timeline) => timeline.bases.map((base) => ({ timeline, base })));
  const index = bases.findLastIndex(({ base }) => base.at <= time);
  const later = bases[index + 1];
  const notCovered = (...nearest: (number | undefined)[]): ArchiveError =>
    archiveError(
      'LS_ARCHIVE_NOT_COVERED',
      zonedText(time),
      `The nearest possible: ${nearest.flatMap((at) => (at === undefined ? [] : [zonedText(at)])).join(', or ')}`,
    );
  const { timeline, base } = bases[index] ?? {};
  if (timeline === undefined || base === undefined) throw notCovered(later?.base.at);
  const ambiguous = (why: string, entries = ''): ArchiveError =>
    archiveError('LS_ARCHIVE_AMBIGUOUS', zonedText(time), why, entries);
  if (bases.slice(0, index).some((one) => one.base.at > time)) throw ambiguous("a server's clock went back");

  const { complete } = timeline.facts;
  const scanEnd = later?.timeline === timeline ? later.base.seq : Infinity;
  /** `first`: the first entry at or after the time. `undated`: one without a time since the last one before it. */
  const found: { first: number | null; undated: number | null; again: number | null } = {
    first: null,
    undated: null,
    again: null,
  };
  const earlier = timeline.bases.slice(0, timeline.bases.indexOf(base) + 1);
  const { origin } = (await newestReadable(earlier, readBackupHead)).head;
  const end = await readEntriesAfter(timeline, origin, ({ kind, seq, body }) => {
    if (found.first !== null && seq > scanEnd) return false;
    progress?.('Looking for that time', seq - base.seq, Math.min(scanEnd, complete.seq) - base.seq);
    if (kind === 'claim') return true;
    const at = timeOfEntry(body);
    if (found.first !== null) found.again = at !== null && at < time ? seq : found.again;
    else if (at === null) found.undated ??= seq;
    else if (at < time) found.undated = null;
    else found.first = seq;
    return true;
  }).catch((error: unknown) => {
    // Later damage does not matter.
    if (found.first === null || !(error instanceof ArchiveError)) throw error;
    return origin;
  });
  const { first, undated, again } = found;
  if (first === null && time > complete.at) throw notCovered(complete.at, later?.base.at);
  const next = first ?? end.last.seq + 1;
  if (again !== null) throw ambiguous("a server's clock went back", `, from ${next} to ${again + 1}`);
  if (undated !== null)
    throw ambiguous('the active server did not know of an archive then', `, from ${undated} to ${next}`);
  return { timeline, through: next - 1, at: time };
}
