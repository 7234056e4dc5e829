/**
 * Runs the process of `lockstep serve`. The first signal stops it cleanly, and a later one immediately. A server that
 * `lockstep pair` has started also stops when that process ends.
 */
import { isDeepStrictEqual } from 'node:util';
import { errorText, DamageError, type LogLine } from '../../base/index.ts';
import { setNonBlocking, openServerLog, type ServerLog } from '../../io/log/index.ts';
import { sideProcessErrors, stopWaiting, useSideProcess } from '../../io/side-process/index.ts';
import { stackOf } from '../../io/system/index.ts';
import { version, type Profile, type ProfileRequest, type RetiredUse } from '../../profile/index.ts';
import { runMember } from '../../features/services/server/member/index.ts';
import { runServer, type RunningServer } from '../../server/index.ts';
import { cliErrors, lockstepCodeOf, exitCodeOf } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { stopSignals, onReloadSignal, onSignals } from '../terminal/signals.ts';
import { platform } from '../../io/platform/index.ts';

type ServeRequest = Readonly<{
  profile: Profile;
  /** How the profile was loaded. */
  source: ProfileRequest;
  newPair: boolean;
  retired?: readonly RetiredUse[] | undefined;
  /** For a shipped profile, the one with other ports. */
  otherProfile?: string | null;
  /** Called when the server has its store and accepts commands. */
  onStarted?: () => void;
  /** Called when settings were applied that wait for the next start. */
  onPending?: () => void;
  /** Called when the pair's secrets have changed. */
  onSecrets?: (next: Profile) => Promise<void>;
}>;

/**
 * Runs a server until it ends, and returns the code with which the process must then exit. `startupLines`: lines from
 * before the log was open.
 */
export async function serve(request: ServeRequest, startupLines: readonly LogLine[] = []): Promise<number> {
  const { profile } = request;
  platform.closeAllOnExec();
  const restoreBlocking = setNonBlocking([process.stdout, process.stderr]);
  const side = useSideProcess();
  const log = openServerLog({
    server: profile.kind === 'member' ? 'member' : profile.server,
    ...profile.log,
    secrets: secretsOf(profile),
    output: process.stdout,
  });
  // The server's state is unknown after such an error, so nothing more may run.
  process.on('uncaughtException', (error) => {
    // The next start finds the damage, and waits for the repair.
    const isDamage = error instanceof DamageError;
    if (!isDamage && lockstepCodeOf(error) === 'LS_STORE_STATE') fixExitCode();
    log.writeLast(errorLine(error));
    process.exit(exitCode(isDamage ? 'again' : 'fault'));
  });
  side.unresponsivePaths.setListener(({ what }, isResolved) =>
    log.write(
      isResolved
        ? { level: 'info', text: `${what} is responding again` }
        : { level: 'warn', code: 'LS_PLACE_SILENT', text: sideProcessErrors.LS_PLACE_SILENT(what) },
    ),
  );
  for (const line of startupLines) log.write(line);
  try {
    return await runUntilStopped(request, log);
  } catch (error) {
    const line = errorLine(error);
    const { otherProfile = null } = request;
    if (line.code === 'LS_PORT_BUSY' && otherProfile !== null)
      log.write({
        ...line,
        text: `${line.text}. For a trial with other ports, start both servers with --profile ${otherProfile}`,
      });
    else log.write(line);
    return exitCodeOf(error);
  } finally {
    await log.close();
    restoreBlocking();
    side.end();
  }
}

function errorLine(error: unknown): LogLine {
  const code = lockstepCodeOf(error);
  if (code !== null) return { level: 'error', text: errorText(error), code };
  return { level: 'error', text: cliErrors.LS_CLI_FAULT(version, stackOf(error)), code: 'LS_CLI_FAULT' };
}

/**
 * Makes the process exit as one that has stopped to protect the messages, whatever else happens first: a signal, an
 * error, or a restart. With any other code, systemd would start it again on the same disk.
 */
function fixExitCode(): void {
  process.on('exit', () => (process.exitCode = exitCode('stopped')));
}

const secretsOf = (profile: Profile): string[] => [
  profile.pair.secret,
  profile.pair.otherSecret,
  profile.tls.keyPassphrase,
  profile.enterprise.secret,
  // Anyone who knows a webhook's address can send messages to it.
  ...Object.values(profile.triggers).map(({ webhook }) => webhook.url),
];

async function runUntilStopped(request: ServeRequest, log: ServerLog): Promise<number> {
  // A request to stop that arrives during the start takes effect after it.
  const state: { why: string | null; server: RunningServer | null } = { why: null, server: null };
  const requestStop = (why: string): void => {
    if (state.why !== null) return;
    state.why = why;
    // The start may be waiting for a certificate on a share that hangs.
    stopWaiting();
    if (state.server !== null) void stopServer(state.server, why, log);
  };
  // The handlers stay until the process exits, because a signal without one would replace the exit code.
  onSignals(
    stopSignals(),
    (signal) => requestStop(`${signal} received`),
    () => process.exit(exitCode('interrupted')),
  );
  // A server that is still starting reads its files anyway.
  onReloadSignal((signal) => {
    log.reopenFile();
    void reloadServer(state.server, `${signal} received`, log);
  });
  process.on('disconnect', () => requestStop('the process that started this server has ended'));
  // The server continues if nothing reads its log any more.
  process.stdout.on('error', () => undefined);
  process.stderr.on('error', () => undefined);
  const { profile } = request;
  const onChange = async (next: Profile, previous: Profile): Promise<void> => {
    log.change({ level: next.log.level, secrets: secretsOf(next) });
    if (!isDeepStrictEqual(next.pair, previous.pair)) await request.onSecrets?.(next);
  };
  const onCurrent = (): void => {
    for (const { text } of request.retired ?? [])
      log.write({ level: 'warn', code: 'LS_PROFILE_RETIRED', text });
  };
  const server = await (profile.kind === 'member'
    ? runMember({ profile, log })
    : runServer({ ...request, log, onChange, onCurrent, onFatalError: fixExitCode }));
  state.server = server;
  request.onStarted?.();
  if (state.why !== null) void stopServer(server, state.why, log);
  return server.done;
}

async function stopServer(server: RunningServer, why: string, log: ServerLog): Promise<void> {
  log.write({ level: 'info', text: `Stopping: ${why}` });
  try {
    await server.stop(why);
  } catch (error) {
    log.writeLast({ level: 'error', text: cliErrors.LS_CLI_STOP(String(error)), code: 'LS_CLI_STOP' });
    process.exit(exitCode('fault'));
  }
}

async function reloadServer(server: RunningServer | null, why: string, log: ServerLog): Promise<void> {
  try {
    await server?.reload(why);
  } catch (error) {
    log.write({ level: 'error', text: cliErrors.LS_CLI_RELOAD(stackOf(error)), code: 'LS_CLI_RELOAD' });
  }
}
