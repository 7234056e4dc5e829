/** Reads the whole archive, and repeats its tests of a restore. */
import { readTimelines, requireArchive, verifyTimeline } from '../../archive/index.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { exitCode } from '../exit-codes.ts';
import { showProgress } from './progress.ts';

export async function verifyArchive({ directory }: Readonly<{ directory: string }>): Promise<void> {
  await requireArchive(directory);
  // Root would leave files that the service can't read.
  dropPrivileges(directory, null);
  const timelines = await readTimelines(directory);
  const progress = showProgress();
  if (timelines.length === 0) console.log('The archive has no base backup yet.');
  for (const timeline of timelines)
    for await (const { what, failure } of verifyTimeline(directory, timeline, progress)) {
      console.log(
        `Timeline ${timeline.number}, ${what}: ${failure === null ? 'passed' : `FAILED: ${failure}`}`,
      );
      if (failure !== null) process.exitCode = exitCode('refused');
    }
}
