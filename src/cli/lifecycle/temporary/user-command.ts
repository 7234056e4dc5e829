/** Runs the command behind `--`. It leads a process group, so that its own children end with it. */
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { delimiter, join } from 'node:path';
import { errorCode, errorText } from '../../../base/index.ts';
import { platform } from '../../../io/platform/index.ts';
import { installPaths } from '../../../profile/index.ts';
import { CliError, cliErrors } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';
import type { Cleaner } from './cleaner.ts';

export type UserCommand = Readonly<{
  /** Fulfils with its exit code. Rejects if it could not be started. */
  exited: Promise<number>;
  signal: (signal: NodeJS.Signals) => void;
}>;

const START_ERRORS: Partial<Record<string, string>> = {
  ENOENT: 'there is no such program',
  EACCES: 'it is not executable, which chmod +x changes',
};

/** The code that a shell gives a command which this signal has ended. */
export const exitCodeAfter = (signal: NodeJS.Signals): number => 128 + constants.signals[signal];

export function startUserCommand(
  [program = '', ...args]: readonly string[],
  variables: NodeJS.ProcessEnv,
  cleaner: Cleaner,
): UserCommand {
  // The command uses `lockstep` to cause a failover.
  const path = installPaths.isUnpacked
    ? { PATH: [join(installPaths.program, 'bin'), process.env['PATH']].join(delimiter) }
    : {};
  const child = spawn(program, args, {
    stdio: 'inherit',
    detached: platform.hasProcessGroups,
    env: { ...process.env, ...path, ...variables },
  });
  cleaner.add(child, 'group');
  return {
    exited: new Promise((settle, fail) => {
      child.once('exit', (code, signal) =>
        settle(signal === null ? (code ?? exitCode('fault')) : exitCodeAfter(signal)),
      );
      child.once('error', (error) => {
        const why = START_ERRORS[errorCode(error) ?? ''] ?? errorText(error);
        fail(new CliError('LS_CLI_COMMAND', cliErrors.LS_CLI_COMMAND(program, why), exitCode('usage')));
      });
    }),
    signal: (signal) => {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (child.pid !== undefined && isRunning) platform.signal(child.pid, 'group', signal);
    },
  };
}
