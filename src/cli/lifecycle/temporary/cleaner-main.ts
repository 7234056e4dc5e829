/**
 * The process that cleans up after a temporary pair. Its argument is the pair's directory, and each line of its input lists
 * the processes that are running. It acts when the input ends, which also happens if the command is killed.
 */
import { createInterface } from 'node:readline';
import { errorText, required } from '../../../base/index.ts';
import { platform } from '../../../io/platform/index.ts';
import { cliErrors } from '../../errors.ts';
import type { Running } from './cleaner.ts';

const directory = required(process.argv[2], 'the directory of the pair');
let running: readonly Running[] = [];
for await (const line of createInterface({ input: process.stdin })) running = JSON.parse(line) as Running[]; // From cleaner.ts.
for (const { pid, scope } of running) platform.signal(pid, scope, 'SIGKILL');
try {
  // A process that is just ending may still create a file.
  await platform.remove(directory, { recursive: true, force: true, maxRetries: 10 });
} catch (error) {
  console.error(
    `lockstep: ${cliErrors.LS_CLI_LEFT_BEHIND(directory, errorText(error))} [LS_CLI_LEFT_BEHIND]`,
  );
}
