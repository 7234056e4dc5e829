/** Starts a server in the background, and waits until it is running or has failed. */
import { spawn } from 'node:child_process';
import { access, constants, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorText, type ServerName } from '../../../base/index.ts';
import {
  homeDirectory,
  InvalidProfileError,
  profileOptions,
  projectDirectory,
  validateProfile,
  valueAt,
} from '../../../profile/index.ts';
import { CliError, cliErrors } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';
import { requestFor, type TargetOptions } from '../../target-options.ts';
import { missingResource, serverStart, waitingProcess, waitToStart } from '../../late-start/index.ts';
import { refuseForeignStore } from '../data-owner.ts';
import { mkdirRecursive, platform } from '../../../io/platform/index.ts';
import { daemonFiles, pidIn, type DaemonFiles } from './files.ts';
import type { DaemonReport, DaemonRequest } from './supervisor.ts';

const START_SECONDS_MAX = 30;
const PROGRAM = join(projectDirectory, 'dist/cli/main.js');

export const filesOf = (server: ServerName, options: TargetOptions): DaemonFiles =>
  daemonFiles(server, options, { home: homeDirectory(process.env), program: PROGRAM });

/** `args`: those of `lockstep`. Returns the server's process and its output file. */
export async function startDaemon(
  server: ServerName,
  options: TargetOptions,
  args: readonly string[],
): Promise<Readonly<{ pid: number; log: string }>> {
  const request = requestFor(server, options, 'look');
  const start = serverStart(request);
  // Without its profile or a place for its own files, no supervisor can run. This command then waits itself.
  const isPossible = Promise.all([access(request.file), access(request.home, constants.W_OK)]);
  await isPossible.catch(() => waitToStart(start));
  // An empty mount point often belongs to root.
  if ((await missingResource(start)) === null) await refuseForeignStore(request);
  // A file or pipe of the calling script must not stay open for as long as the server runs.
  platform.closeAllOnExec();
  // The server reports all other errors, because an enterprise server may still supply what is missing.
  const { source, issues } = await validateProfile(request);
  if (typeof valueAt(source.values, ['store', 'path']) !== 'string' && issues.length > 0)
    throw new InvalidProfileError(issues);
  const limit = (key: 'fileSizeMax' | 'filesMax'): number =>
    Number(valueAt(source.values, ['log', key])) || profileOptions.log[key].default;
  const files = filesOf(server, options);
  const limits = { sizeMax: limit('fileSizeMax'), filesMax: limit('filesMax') };
  const report = await mkdirRecursive(request.home, mkdir)
    .then(() => startSupervisor({ files, args: [PROGRAM, ...args], limits }))
    .catch((error: unknown): DaemonReport => ({ kind: 'unwritable', why: errorText(error) }));
  const notStarted = (why: string, code: number): CliError =>
    new CliError('LS_CLI_DAEMON', cliErrors.LS_CLI_DAEMON(server, why), code);
  switch (report?.kind) {
    case 'started': {
      const waiting = await waitingProcess(start);
      if (waiting !== null)
        console.error(`The ${server} is waiting to start: ${waiting.why}. ${waiting.todo}`);
      return { pid: report.pid, log: files.out };
    }
    case 'busy': {
      const text = cliErrors.LS_CLI_ALREADY_RUNNING(server, report.pid, files.pid);
      throw new CliError('LS_CLI_ALREADY_RUNNING', text, exitCode('busy'));
    }
    case 'ended':
      console.error(report.output.trimEnd());
      throw notStarted(`exit code ${report.code}`, report.code || exitCode('fault'));
    case 'unwritable':
      throw notStarted(report.why, exitCode('fault'));
    case undefined: {
      const text = cliErrors.LS_CLI_SLOW_START(server, pidIn(files.pid), START_SECONDS_MAX, files.out);
      throw new CliError('LS_CLI_SLOW_START', text, exitCode('fault'));
    }
  }
}

/** Returns null after the timeout. The supervisor has a session of its own, so that it outlives the terminal. */
function startSupervisor(request: DaemonRequest): Promise<DaemonReport | null> {
  const child = spawn(process.execPath, [fileURLToPath(new URL('./supervisor-main.js', import.meta.url))], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    detached: true,
  });
  return new Promise<DaemonReport | null>((settle, fail) => {
    setTimeout(() => settle(null), START_SECONDS_MAX * 1000).unref();
    child.once('message', (report: DaemonReport) => settle(report)).on('error', fail);
    child.once('disconnect', () => fail(new Error('its supervisor has ended')));
    child.send(request);
  }).finally(() => {
    if (child.connected) child.disconnect();
    child.unref();
  });
}
