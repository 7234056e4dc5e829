/** Runs a temporary pair from its start to its removal. */
import { randomBytes } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { errorText, required } from '../../../base/index.ts';
import { platform } from '../../../io/platform/index.ts';
import type { Profile } from '../../../profile/index.ts';
import type { ServerStatus } from '../../../reports/index.ts';
import { CliError, cliErrors, lockstepCodeOf } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';
import { onSignals, STOP_SIGNALS } from '../../terminal/signals.ts';
import { archiveSetting, prepareArchive } from '../local-archive.ts';
import { watchCaller } from './caller.ts';
import { startCleaner, type Cleaner } from './cleaner.ts';
import { keepLog, type KeptLog } from './kept-log.ts';
import { reservePorts } from './ports.ts';
import { DIRECTORY_PREFIX, writeProfiles } from './profiles.ts';
import { startServers, type TemporaryServers } from './servers.ts';
import { urlsOf, variablesOf } from './urls.ts';
import { exitCodeAfter, startUserCommand } from './user-command.ts';
import { activeOfProtected, WAIT_SECONDS_MAX, waitForPair } from './wait-for-pair.ts';

/** Time for the user's command to end by itself once the caller is gone. */
const GRACE_MS = 5_000;

/** `command`: the words behind `--`. Without any, the pair runs until it is asked to stop. */
type TemporaryRequest = Readonly<{
  sets: readonly string[];
  command: readonly string[];
  isVerbose: boolean;
  hasArchive: boolean;
  logDirectory: string | undefined;
}>;

/** `asked`: fulfils with the signal to pass on. `forced`: the user's command gets no more time. */
type StopRequests = Readonly<{ asked: Promise<NodeJS.Signals>; forced: Promise<void> }>;

type RunningPair = Readonly<{
  directory: string;
  /** The directory of its archive. */
  archive: string | undefined;
  profiles: readonly Profile[];
  servers: TemporaryServers;
  cleaner: Cleaner;
  log: KeptLog | null;
}>;

/** Returns the exit code. */
export async function runTemporaryPair({
  sets,
  command,
  isVerbose,
  hasArchive,
  logDirectory,
}: TemporaryRequest): Promise<number> {
  platform.requireLocks();
  const stop = stopRequests();
  const ports = await reservePorts();
  const directory = await mkdtemp(join(resolve(tmpdir()), DIRECTORY_PREFIX)).catch(throwUnwritable);
  const cleaner = startCleaner(directory);
  let servers: TemporaryServers | null = null;
  try {
    const archive = hasArchive ? join(directory, 'archive') : undefined;
    const own = hasArchive ? [archiveSetting(`s${randomBytes(18).toString('hex')}`)] : [];
    const profiles = await writeProfiles(directory, ports, [...own, ...sets]).catch(throwUnwritable);
    const archiveArgs =
      archive === undefined ? null : await prepareArchive(required(profiles[0], 'a profile'), archive);
    const log = logDirectory === undefined ? null : await keepLog(logDirectory, basename(directory));
    servers = startServers(directory, archiveArgs, cleaner, (line) => {
      log?.write(line);
      if (isVerbose) console.error(line);
    });
    return await usePair({ directory, archive, profiles, servers, cleaner, log }, command, stop);
  } finally {
    await servers?.kill();
    await cleaner.cleanUp();
  }
}

async function usePair(
  { directory, archive, profiles, servers, cleaner, log }: RunningPair,
  command: readonly string[],
  stop: StopRequests,
): Promise<number> {
  const unlessFailed = <T>(...ends: Promise<T>[]): Promise<T> =>
    Promise.race([...ends, servers.failed.then((error) => Promise.reject(error))]);
  const starting = new AbortController();
  const isArchived = ({ archives = [] }: ServerStatus): boolean =>
    archive === undefined || archives.some(({ report }) => typeof report?.coversFrom === 'number');
  const protectedPair = waitForPair(
    required(profiles[0], 'a profile'),
    (statuses) => {
      const found = activeOfProtected(statuses);
      return found !== null && isArchived(found) ? found : null;
    },
    starting.signal,
  );
  const active = await unlessFailed<Awaited<typeof protectedPair> | NodeJS.Signals>(
    protectedPair,
    stop.asked,
  ).finally(() => starting.abort());
  if (typeof active === 'string') return exitCodeAfter(active);
  if (active === null) throw servers.errorOf(`it is not protected after ${WAIT_SECONDS_MAX} s`);

  const urls = urlsOf(active.server === 'primary' ? profiles : profiles.toReversed());
  const pids = servers.pids();
  const about = {
    profile: directory,
    pid: process.pid,
    active: active.server,
    pids,
    archive,
    log: log?.file,
  };
  process.stdout.write(`${JSON.stringify({ ...urls, ...about })}\n`);
  if (command.length === 0) return unlessFailed(stop.asked.then(() => exitCode('done')));

  const variables = {
    ...variablesOf(urls),
    LOCKSTEP_PROFILE: directory,
    LOCKSTEP_HOME: directory,
    ...(archive === undefined ? {} : { LOCKSTEP_ARCHIVE_DIRECTORY: archive }),
    LOCKSTEP_PRIMARY_PID: String(pids.primary),
    LOCKSTEP_SECONDARY_PID: String(pids.secondary),
  };
  const running = startUserCommand(command, variables, cleaner);
  void stop.asked.then(running.signal);
  void stop.forced.then(() => running.signal('SIGKILL'));
  return unlessFailed(running.exited);
}

/** Signals, and the end of the caller. */
function stopRequests(): StopRequests {
  let force = (): void => undefined;
  const forced = new Promise<void>((settle) => (force = settle));
  const asked = new Promise<NodeJS.Signals>((ask) => {
    const onCallerEnd = (): void => {
      ask('SIGTERM');
      setTimeout(force, GRACE_MS).unref();
    };
    onSignals(STOP_SIGNALS, ask, force);
    watchCaller(onCallerEnd);
    // A caller that ended before this process could watch it has left nothing to read the URLs.
    process.stdout.once('error', onCallerEnd);
  });
  return { asked, forced };
}

function throwUnwritable(error: unknown): never {
  if (lockstepCodeOf(error) !== null) throw error;
  const why = `${errorText(error)}. Free some space there, or name another directory in TMPDIR`;
  throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(`to ${tmpdir()}`, why), exitCode('fault'));
}
