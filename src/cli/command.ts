/** Runs one command of `lockstep` and sets the exit code. Errors are printed to stderr. */
import { inspect } from 'node:util';
import { CommanderError } from 'commander';
import { errorCode, errorText, trimmedText } from '../base/index.ts';
import { nameSourcesOfUncaughtErrors, withSources } from '../io/system/index.ts';
import { choosePair } from './chosen-pair.ts';
import { exitCode } from './exit-codes.ts';
import { codeOf, exitCodeOf } from './faults.ts';
import { lockstep } from './program.ts';
import { completed, firstLook, isForMember, turned, withDemoServer } from './completed.ts';
import { guardTerminal } from './terminal/terminal.ts';
import { hiddenFile } from './this-machine.ts';

export async function runCommand(): Promise<void> {
  guardTerminal();
  nameSourcesOfUncaughtErrors();
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // A reader such as `head` may close the pipe early. Servers and `--watch` have handlers of their own.
    if (error.code !== 'EPIPE' && process.stdout.listenerCount('error') === 1) throw error;
  });
  // `docker run --env-file` passes quotes and the line ends of Windows.
  const { LOCKSTEP_SERVER: said } = process.env;
  if (said !== undefined) process.env['LOCKSTEP_SERVER'] = trimmedText(said);
  try {
    const chosen = await choosePair(process.argv.slice(2), process.env);
    const own = process.env['LOCKSTEP_SERVER'];
    const typed = turned(chosen);
    if (isForMember(typed, own)) {
      const { runForMember } = await import('./running/member.ts');
      return await runForMember(typed);
    }
    const looked = firstLook(typed, own);
    const isUnset = own === undefined && hiddenFile(process.env) === null;
    const named = isUnset ? await withDemoServer(await lockstep(looked[0]), looked) : looked;
    const words = completed(await lockstep(looked[0]), named, own);
    const program = await lockstep(looked[0]);
    await program.parseAsync(words, { from: 'user' });
  } catch (error) {
    // main.ts reports this.
    if (errorCode(error) === 'EMFILE') throw error;
    process.exitCode = ending(error);
  }
}

function ending(error: unknown): number {
  // Commander has already printed the error.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCode('done') : exitCode('usage');
  const code = codeOf(error);
  if (code === null) console.error(withSources(inspect(error)));
  else if (code === 'LS_PROFILE_REFUSED')
    console.error(`Nothing was started, because the profile has errors.\n${errorText(error)}`);
  else console.error(`lockstep: ${errorText(error)} [${code}]`);
  return exitCodeOf(error);
}
