/** The process that tests one restore, so that neither its memory nor a bug can stop the archive. It sends the reason of a failure. */
import { constants, setPriority } from 'node:os';
import { errorText } from '../base/index.ts';
import { readTimelines } from './directory.ts';
import { verifyBase } from './verify.ts';

process.on('disconnect', () => process.exit(1));
setPriority(constants.priority.PRIORITY_BELOW_NORMAL);

async function verify([directory = '', path]: readonly string[]): Promise<void> {
  for (const timeline of await readTimelines(directory))
    for (const base of timeline.bases) if (base.path === path) return verifyBase(directory, timeline, base);
  throw new Error(`${path} is missing`);
}

const failure = await verify(process.argv.slice(2)).then(() => null, errorText);
process.send?.({ failure }, () => process.exit(0));
