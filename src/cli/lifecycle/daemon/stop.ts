/** Stops a server with a command or, if that does not reach it, with a signal. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode, errorText, type ServerName } from '../../../base/index.ts';
import { pairOf } from '../../access/servers.ts';
import { CliError, cliErrors, exitCodeOf, lockstepCodeOf } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';
import { describeRemainingServer } from '../../remaining-server.ts';
import { startedProfile } from '../../started-profile.ts';
import { guardStop, type WhenUnsafe } from '../../stop-guard.ts';
import { profileOf, requestFor, type TargetOptions } from '../../target-options.ts';
import { isLocked, removeUnlessInUse, platform } from '../../../io/platform/index.ts';
import { pidIn, runningPid, takeLock, type DaemonFiles } from './files.ts';
import { filesOf } from './start.ts';

const STOP_SECONDS_MAX = 30;
const POLL_MS = 100;
/** With these errors, the server has not received the command. */
const UNDELIVERED = /^LS_(ADMIN|PROFILE)_/;

/** `sendStop`: runs `lockstep stop`. */
export async function stopServer(
  server: ServerName,
  options: TargetOptions,
  whenUnsafe: WhenUnsafe,
  sendStop: () => Promise<unknown>,
): Promise<void> {
  const files = filesOf(server, options);
  try {
    await sendStop();
  } catch (error) {
    if (!UNDELIVERED.test(lockstepCodeOf(error) ?? '')) throw error;
    const pid = runningPid(files) ?? (await storeHolder(server, options));
    const isSilent = exitCodeOf(error) === exitCode('silent');
    if (pid === null) {
      await removeStalePid(files);
      if (!isSilent) throw error;
      throw new CliError('LS_CLI_NOT_RUNNING', cliErrors.LS_CLI_NOT_RUNNING(server), exitCode('silent'));
    }
    const why = isSilent ? 'is not responding' : "can't be reached with its current profile";
    if (whenUnsafe !== 'warn')
      await guardStop(
        'stop',
        `${server} ${why}, so it is not known whether its stop ends the service`,
        whenUnsafe,
      );
    console.log(`${server} ${why}; sending a signal to process ${pid}`);
    await terminate(server, pid);
    // The supervisor restarts a frozen server that its lock keeper has killed first.
    const next = existsSync(files.lock) ? await takeLock(files).catch(() => null) : null;
    if (typeof next === 'number') await terminate(server, next);
    const profile = await profileOf(server, options, 'look').catch(() => null);
    console.log(
      profile === null
        ? 'Run lockstep on the other machine to see whether its server is active'
        : (await describeRemainingServer(pairOf(profile), null)).text,
    );
  }
  await removeStalePid(files);
}

export async function terminate(server: ServerName, pid: number): Promise<void> {
  const refused = (why: string): CliError =>
    new CliError('LS_CLI_SIGNAL', cliErrors.LS_CLI_SIGNAL(pid, why), exitCode('refused'));
  try {
    platform.terminate(pid);
  } catch (error) {
    if (errorCode(error) === 'EPERM') throw refused('belongs to another user; run this command as that user');
    if (errorCode(error) !== 'ESRCH') throw refused(`did not get the signal: ${errorText(error)}`);
  }
  for (let waited = 0; platform.commandOf(pid) !== ''; waited += POLL_MS) {
    if (waited >= STOP_SECONDS_MAX * 1000)
      throw refused(
        `is still running after ${STOP_SECONDS_MAX} s; kill it with: kill -9 ${pid} (acknowledged messages are safe)`,
      );
    await sleep(POLL_MS);
  }
  console.log(`${server} has stopped (process ${pid})`);
}

/** Finds a server without this pid file: it runs in the foreground, or the path of its profile was typed differently. */
async function storeHolder(server: ServerName, options: TargetOptions): Promise<number | null> {
  const profile = await startedProfile(requestFor(server, options, 'look'));
  if (profile === null) return null;
  const lock = join(profile.store.path, 'server.lock');
  const pid = pidIn(lock);
  return pid !== null && (platform.hasOpen(pid, lock) ?? isLocked(lock)) ? pid : null;
}

/** A supervisor that was killed leaves its pid file. */
async function removeStalePid(files: DaemonFiles): Promise<void> {
  if (runningPid(files) === null) await removeUnlessInUse(files.pid).catch(() => undefined);
}
