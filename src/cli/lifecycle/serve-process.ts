/**
 * Runs the process of `lockstep serve`. The first signal stops it cleanly, and a later one immediately. A server that
 * `lockstep pair` has started also stops when that process ends.
 */
import { errorText, type LogLine } from '../../base/index.ts';
import { setNonBlocking, openServerLog, type ServerLog } from '../../io/log/index.ts';
import { sideProcessErrors, stopWaiting, useSideProcess } from '../../io/side-process/index.ts';
import { stackOf } from '../../io/system/index.ts';
import type { Profile, ProfileRequest } from '../../profile/index.ts';
import { runMember } from '../../features/services/server/member/index.ts';
import { runServer, type RunningServer } from '../../server/index.ts';
import { cliErrors, lockstepCodeOf, exitCodeOf } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { stopSignals, onReloadSignal, onSignals } from '../terminal/signals.ts';

type ServeRequest = Readonly<{
  profile: Profile;
  /** How the profile was loaded. */
  source: ProfileRequest;
  newPair: boolean;
}>;

/** Runs a server until it ends, and returns the exit code. `startupLines`: lines from before the log was open. */
export async function serve(request: ServeRequest, startupLines: readonly LogLine[] = []): Promise<number> {
  const { profile } = request;
  const restoreBlocking = setNonBlocking([process.stdout, process.stderr]);
  const side = useSideProcess();
  const log = openServerLog({
    server: profile.kind === 'member' ? 'member' : profile.server,
    ...profile.log,
    secrets: secretsOf(profile),
    output: process.stdout,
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
    const text = errorText(error);
    const code = lockstepCodeOf(error);
    if (code !== null) log.write({ level: 'error', text, code });
    else log.write({ level: 'error', text: cliErrors.LS_CLI_FAULT(stackOf(error)), code: 'LS_CLI_FAULT' });
    return exitCodeOf(error);
  } finally {
    await log.close();
    restoreBlocking();
    side.end();
  }
}

const secretsOf = (profile: Profile): string[] => [
  profile.pair.secret,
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
  const removeStopHandlers = onSignals(
    stopSignals(),
    (signal) => requestStop(`${signal} received`),
    () => process.exit(exitCode('interrupted')),
  );
  // A server that is still starting reads its files anyway.
  const removeReloadHandler = onReloadSignal((signal) => {
    log.reopenFile();
    void reloadServer(state.server, `${signal} received`, log);
  });
  const onParentExit = (): void => requestStop('the process that started this server has ended');
  process.on('disconnect', onParentExit);
  // The server continues if nothing reads its log any more.
  process.stdout.on('error', () => undefined);
  process.stderr.on('error', () => undefined);
  try {
    const { profile } = request;
    const isMember = profile.kind === 'member';
    const onChange = (next: Profile): void => log.change({ level: next.log.level, secrets: secretsOf(next) });
    const server = await (isMember ? runMember({ profile, log }) : runServer({ ...request, log, onChange }));
    state.server = server;
    if (state.why !== null) void stopServer(server, state.why, log);
    return await server.done;
  } finally {
    process.off('disconnect', onParentExit);
    removeStopHandlers();
    removeReloadHandler();
  }
}

async function stopServer(server: RunningServer, why: string, log: ServerLog): Promise<void> {
  log.write({ level: 'info', text: `Stopping: ${why}` });
  try {
    await server.stop(why);
  } catch (error) {
    log.write({ level: 'error', text: cliErrors.LS_CLI_STOP(String(error)), code: 'LS_CLI_STOP' });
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
