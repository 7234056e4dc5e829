/** Runs one command of `lockstep` and sets the exit code. Errors are printed to stderr. */
import { inspect } from 'node:util';
import { CommanderError } from 'commander';
import { errorCode, errorText, trimmedText } from '../base/index.ts';
import { nameSourcesOfUncaughtErrors, withSources } from '../io/system/index.ts';
import { platform } from '../io/platform/index.ts';
import { hasServersFlag } from './access/remote-flags.ts';
import { selectPair } from './select-pair.ts';
import { exitCode } from './exit-codes.ts';
import { lockstepCodeOf, exitCodeOf } from './errors.ts';
import { createProgram } from './commands.ts';
import {
  withDefaultServer,
  withDefaultCommand,
  isForMember,
  moveServerToFlag,
  withEitherServer,
} from './default-server.ts';
import { sanitiseOutput } from './terminal/sanitise.ts';
import { unreadableServerEnv } from './server-env.ts';

const PATH_VARIABLES = [
  'LOCKSTEP_PROFILE',
  'LOCKSTEP_HOME',
  'LOCKSTEP_WITNESS_DIRECTORY',
  'LOCKSTEP_ARCHIVE_DIRECTORY',
];
/** These fail without the file-lock add-on, and report that themselves. */
const SERVER_COMMANDS = ['serve', 'server', 'pair'];

export async function runCommand(): Promise<void> {
  sanitiseOutput();
  nameSourcesOfUncaughtErrors();
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // A reader such as `head` may close the pipe early. Servers and `--watch` have handlers of their own.
    if (error.code !== 'EPIPE' && process.stdout.listenerCount('error') === 1) throw error;
  });
  // `docker run --env-file` passes quotes and the line ends of Windows.
  const { LOCKSTEP_SERVER: serverVariable } = process.env;
  if (serverVariable !== undefined) process.env['LOCKSTEP_SERVER'] = trimmedText(serverVariable);
  for (const name of PATH_VARIABLES) process.env[name] &&= platform.typedPath(process.env[name]);
  try {
    const given = platform.typedArguments(process.argv.slice(2));
    const warning = platform.quotingWarning(given);
    if (warning !== null) console.error(`Warning: ${warning}.`);
    const chosen = await selectPair(given, process.env);
    if (!SERVER_COMMANDS.includes(chosen[0] ?? '')) warnOfMissingAddOn();
    const typed = moveServerToFlag(chosen);
    // The addresses may be those of another pair than this machine's.
    if (hasServersFlag(typed)) delete process.env['LOCKSTEP_SERVER'];
    const own = process.env['LOCKSTEP_SERVER'];
    if (isForMember(typed, own)) {
      const { runForMember } = await import('../features/services/cli/member.ts');
      return await runForMember(typed);
    }
    const withCommand = withDefaultCommand(typed, own);
    const isUnset = hasServersFlag(typed) || (own === undefined && unreadableServerEnv(process.env) === null);
    const named = isUnset
      ? await withEitherServer(await createProgram(withCommand[0]), withCommand)
      : withCommand;
    const args = withDefaultServer(await createProgram(withCommand[0]), named, own);
    const program = await createProgram(withCommand[0]);
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    // main.ts reports this.
    if (errorCode(error) === 'EMFILE') throw error;
    process.exitCode = reportError(error);
  }
}

/** npm can skip the build of the add-on and still report success. */
function warnOfMissingAddOn(): void {
  try {
    platform.requireLocks();
  } catch (error) {
    console.error(`Warning: no server can start here: ${errorText(error)} [LS_CLI_ADDON]`);
  }
}

function reportError(error: unknown): number {
  // Commander has already printed the error.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCode('done') : exitCode('usage');
  const code = lockstepCodeOf(error);
  if (code === null) console.error(withSources(inspect(error)));
  else if (code === 'LS_PROFILE_REFUSED')
    console.error(`Nothing was started or changed, because the profile has errors.\n${errorText(error)}`);
  else console.error(`lockstep: ${errorText(error)} [${code}]`);
  return exitCodeOf(error);
}
