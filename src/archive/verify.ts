/** Tests a restore: the previous base backup and the entries after it must give the same state as this base backup. */
import { countWithNoun, dateText, errorCode, errorText, nullIfMissing } from '../base/index.ts';
import { platform } from '../io/platform/index.ts';
import { readBackupHead } from '../rescue/index.ts';
import { checkPath, readTimeline, writeJson, type Base, type Timeline } from './directory.ts';
import { archiveError } from './errors.ts';
import { readEntriesAfter } from './read-entries.ts';
import { withRestoredState, type Progress } from './restored-state.ts';
import { damagedIndexIn, IndexReader } from './trace/index-file.ts';

/** The first one of a timeline is only restored and read. Rejects with the reason of a failure. `scratch`: as in `StateRequest`. */
export async function verifyBase(
  scratch: string,
  timeline: Timeline,
  base: Base,
  progress?: Progress,
): Promise<void> {
  const digestFrom = (from: Base): Promise<string> =>
    withRestoredState(
      { timeline, base: from, through: base.seq, scratch, progress },
      ({ broker, position }) => `${position.chain} ${broker.digest()}`,
    );
  const digest = await digestFrom(base);
  const previous = timeline.bases[timeline.bases.indexOf(base) - 1];
  if (previous !== undefined && (await digestFrom(previous)) !== digest)
    throw archiveError('LS_ARCHIVE_DIFFERS', previous.path, base.path);
}

/** Tests each base backup again and records the result, and then reads the entries after the last one, and the index. */
export async function* verifyTimeline(
  directory: string,
  timeline: Timeline,
  progress?: Progress,
): AsyncGenerator<Readonly<{ what: string; failure: string | null }>> {
  const failureOf = (work: Promise<unknown>): Promise<string | null> => work.then(() => null, errorText);
  for (const base of timeline.bases) {
    const failure = await failureOf(verifyBase(directory, timeline, base, progress));
    await writeJson(checkPath(base), { at: Date.now(), failure });
    yield { what: `restore to ${dateText(base.at)}`, failure };
  }
  for (const { path } of timeline.bases.slice(-1)) {
    const read = readBackupHead(path).then(({ origin }) => readEntriesAfter(timeline, origin, () => true));
    const failure = await failureOf(recordingDamage(directory, timeline, read));
    yield { what: 'the entries since then', failure };
  }
  if (timeline.indexes.length > 0) yield { what: 'the index', failure: await checkIndex(timeline, progress) };
}

/** `reading`: reads the entries after the last base backup. Damage there fails its check, so the archive reports it, and takes another. */
export async function recordingDamage<T>(
  directory: string,
  { number, bases }: Timeline,
  reading: Promise<T>,
): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    // Once there is a newer base backup, the entries may just have been deleted.
    const base = (await readTimeline(directory, number)).bases.at(-1);
    if (errorCode(error) === 'LS_ARCHIVE_DAMAGED' && base !== undefined && base.path === bases.at(-1)?.path)
      await writeJson(checkPath(base), { at: Date.now(), failure: errorText(error), isChainBroken: true });
    throw error;
  }
}

/** Deletes the damaged files, so that they are written again. Returns null if there are none. */
async function checkIndex({ indexes }: Timeline, progress?: Progress): Promise<string | null> {
  const damaged: string[] = [];
  for (const [n, { path }] of indexes.entries())
    try {
      progress?.('Reading the index', n, indexes.length);
      new IndexReader(path).check();
    } catch (error) {
      if (damagedIndexIn(error) === null) nullIfMissing(error);
      else damaged.push(path);
    }
  for (const path of damaged) await platform.remove(path, { force: true });
  return damaged.length === 0
    ? null
    : `deleted ${countWithNoun(damaged.length, 'damaged file')}, such as ${damaged[0]}. Check the disk. The archive writes its index again`;
}
