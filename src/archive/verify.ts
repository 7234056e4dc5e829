/** Tests a restore: the previous base backup and the entries after it must give the same state as this base backup. */
import { dateText, errorText } from '../base/index.ts';
import { readBackupHead } from '../rescue/index.ts';
import { checkPath, writeJson, type Base, type Timeline } from './directory.ts';
import { archiveError } from './errors.ts';
import { readEntriesAfter } from './read-entries.ts';
import { withRestoredState, type Progress } from './restored-state.ts';

/** The first one of a timeline is only restored and read. Rejects with the reason of a failure. */
export async function verifyBase(
  directory: string,
  timeline: Timeline,
  base: Base,
  progress?: Progress,
): Promise<void> {
  const digestFrom = (from: Base): Promise<string> =>
    withRestoredState(
      { timeline, base: from, through: base.seq, scratch: directory, progress },
      ({ broker, position }) => `${position.chain} ${broker.digest()}`,
    );
  const digest = await digestFrom(base);
  const previous = timeline.bases[timeline.bases.indexOf(base) - 1];
  if (previous !== undefined && (await digestFrom(previous)) !== digest)
    throw archiveError('LS_ARCHIVE_DIFFERS', previous.path, base.path);
}

/** Tests each base backup again and records the result, and then reads the entries after the last one. */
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
    yield { what: 'the entries since then', failure: await failureOf(read) };
  }
}
