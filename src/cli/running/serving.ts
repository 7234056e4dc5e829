/**
 * Runs the process of `lockstep serve`. The first signal stops it cleanly, and a later one immediately. A server that
 * `lockstep pair` has started also stops when that process ends.
 */
import { errorText, type LogLine } from '../../base/index.ts';
import { neverWaitFor, openConsole, type Console } from '../../io/console/index.ts';
import { sideFaults, stopWaiting, useSideProcess } from '../../io/side/index.ts';
import { stackOf } from '../../io/system/index.ts';
import type { Profile, ProfileRequest } from '../../profile/index.ts';
import { runMember, runServer, type RunningServer } from '../../server/index.ts';
import { cliFaults, codeOf, exitCodeOf } from '../faults.ts';
import { exitCode } from '../exit-codes.ts';
import { endingSignals, onReloadSignal, onSignals } from './signals.ts';

type Wanted = Readonly<{
  profile: Profile;
  /** How the profile was loaded. */
  source: ProfileRequest;
  newPair: boolean;
}>;

/** Runs a server until it ends, and returns the exit code. `said`: lines from before the log was open. */
export async function serve(wanted: Wanted, said: readonly LogLine[] = []): Promise<number> {
  const { profile } = wanted;
  const waitAgain = neverWaitFor([process.stdout, process.stderr]);
  const side = useSideProcess();
  const log = openConsole({
    server: profile.kind === 'member' ? 'member' : profile.server,
    ...profile.log,
    secrets: [
      profile.pair.secret,
      profile.tls.keyPassphrase,
      profile.enterprise.secret,
      // Anyone who knows a webhook's address can send messages to it.
      ...Object.values(profile.triggers).map(({ webhook }) => webhook.url),
    ],
    output: process.stdout,
  });
  side.silences.heed(({ what }, isOver) =>
    log.say(
      isOver
        ? { level: 'info', text: `${what} is responding again` }
        : { level: 'warn', code: 'LS_PLACE_SILENT', text: sideFaults.LS_PLACE_SILENT(what) },
    ),
  );
  for (const line of said) log.say(line);
  try {
    return await served(wanted, log);
  } catch (error) {
    const text = errorText(error);
    const code = codeOf(error);
    if (code !== null) log.say({ level: 'error', text, code });
    else log.say({ level: 'error', text: cliFaults.LS_CLI_FAULT(stackOf(error)), code: 'LS_CLI_FAULT' });
    return exitCodeOf(error);
  } finally {
    await log.close();
    waitAgain();
    side.end();
  }
}

async function served(wanted: Wanted, log: Console): Promise<number> {
  // A request to stop that arrives during the start takes effect after it.
  const wish: { why: string | null; server: RunningServer | null } = { why: null, server: null };
  const end = (why: string): void => {
    if (wish.why !== null) return;
    wish.why = why;
    // The start may be waiting for a certificate on a share that hangs.
    stopWaiting();
    if (wish.server !== null) void stopped(wish.server, why, log);
  };
  const forget = onSignals(
    endingSignals(),
    (signal) => end(`${signal} received`),
    () => process.exit(exitCode('interrupted')),
  );
  // A server that is still starting reads its files anyway.
  const forgetReload = onReloadSignal((signal) => {
    log.reopenFile();
    void reloaded(wish.server, `${signal} received`, log);
  });
  const orphaned = (): void => end('the process that started this server has ended');
  process.on('disconnect', orphaned);
  // The server continues if nothing reads its log any more.
  process.stdout.on('error', () => undefined);
  process.stderr.on('error', () => undefined);
  try {
    const { profile } = wanted;
    const isMember = profile.kind === 'member';
    const server = await (isMember ? runMember({ profile, log }) : runServer({ ...wanted, log }));
    wish.server = server;
    if (wish.why !== null) void stopped(server, wish.why, log);
    return await server.done;
  } finally {
    process.off('disconnect', orphaned);
    forget();
    forgetReload();
  }
}

async function stopped(server: RunningServer, why: string, log: Console): Promise<void> {
  log.say({ level: 'info', text: `Stopping: ${why}` });
  try {
    await server.stop(why);
  } catch (error) {
    log.say({ level: 'error', text: cliFaults.LS_CLI_STOP(String(error)), code: 'LS_CLI_STOP' });
    process.exit(exitCode('fault'));
  }
}

async function reloaded(server: RunningServer | null, why: string, log: Console): Promise<void> {
  try {
    await server?.reload(why);
  } catch (error) {
    log.say({ level: 'error', text: cliFaults.LS_CLI_RELOAD(stackOf(error)), code: 'LS_CLI_RELOAD' });
  }
}
