/** A reader: the process that does one job with a restored state, so that neither its memory nor a bug can stop the archive. */
import { existsSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { errorText, unreachable } from '../base/index.ts';
import { ignoreStopSignals } from '../io/platform/index.ts';
import { readTimeline, timelinePath } from './directory.ts';
import type { ReaderJob } from './reader.ts';
import { indexMissing, indexNew } from './trace/build-index.ts';
import { recordingDamage, verifyBase } from './verify.ts';

process.on('disconnect', () => process.exit(1));
// The archive ends its readers itself, after its last entry.
ignoreStopSignals();
setPriority(constants.priority.PRIORITY_BELOW_NORMAL);

let isFinishing = false;
process.on('message', () => (isFinishing = true));

async function run([directory = '', scratch = '', json = '']: readonly string[]): Promise<void> {
  const job = JSON.parse(json) as ReaderJob; // From `runReader`.
  const timeline = await readTimeline(directory, job.timeline);
  const request = { directory, scratch, timeline };
  switch (job.kind) {
    case 'verify': {
      const base = timeline.bases.find(({ path }) => path === job.base);
      if (base === undefined) throw new Error(`${job.base} is missing`);
      return verifyBase(scratch, timeline, base);
    }
    case 'indexMissing':
      return indexMissing(request, job.missing);
    case 'indexNew': {
      const hasEnded = (): boolean => isFinishing || existsSync(timelinePath(directory, job.timeline + 1));
      const indexing = indexNew(request, job.after, hasEnded);
      // A base backup may have arrived since the job was made.
      const isAfterLastBase = job.after >= (timeline.bases.at(-1)?.seq ?? 0);
      return isAfterLastBase ? recordingDamage(directory, timeline, indexing) : indexing;
    }
    default:
      return unreachable(job);
  }
}

const failure = await run(process.argv.slice(2)).then(() => null, errorText);
process.send?.({ failure }, () => process.exit(0));
