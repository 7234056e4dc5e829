/** Stops a server cleanly and shows which server is active. */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Option, type Command } from 'commander';
import { AdminError, adminErrors, isServing, QUICK_MS_MAX, TooOldError } from '../../admin/index.ts';
import { type ServerName } from '../../base/index.ts';
import { costOfStop } from '../../core/verdict/index.ts';
import { serviceStopMsMax } from '../../profile/index.ts';
import { isRemote } from '../access/remote-servers.ts';
import { serversOf } from '../access/servers.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { serverCommand, requestFor, type TargetOptions, type ServerClient } from '../target-options.ts';
import { describeRemainingServer, statusOf } from '../remaining-server.ts';
import { serverStart, waitingProcess } from '../late-start/index.ts';
import { guardStop, whenStopIsUnsafe } from '../stop-guard.ts';
import { terminate } from './daemon/index.ts';
import { isCopy } from '../copied-profile.ts';

/** Time to stop after the services have ended. Draining has its own, much lower limit. */
const STOP_SECONDS_MAX = 60;
const POLL_MS = 100;

type StopOptions = TargetOptions & Readonly<{ why: string; ifSafe: boolean; anyway: boolean }>;

export function addStopCommand(program: Command): void {
  serverCommand(program, 'stop', 'stop a server cleanly and show which server is active')
    .option('--why <text>', 'reason to log on both servers', 'requested by an operator')
    .option('--if-safe', 'refuse if the stop would end the service for clients', false)
    .addOption(
      new Option('--anyway', 'do not ask, even if the stop ends the service')
        .default(false)
        .conflicts('ifSafe'),
    )
    .action(async (server: ServerName, options: StopOptions) => {
      const waiting = isRemote(options)
        ? null
        : await waitingProcess(serverStart(requestFor(server, options, 'look')));
      if (waiting !== null) return terminate(server, waiting.pid);
      const servers = await serversOf(server, options);
      const { own, peer, profile } = servers;
      const found = await own.statusOrTooOld();
      // A server that is only slow would still get the command.
      if (found === null && options.ifSafe) throw uncheckedError(own);
      const status = found instanceof TooOldError ? null : found;
      const other = await statusOf(peer);
      const cost =
        found instanceof TooOldError
          ? `possibly no server is active once ${server} has stopped, because its release, ${found.release}, is too old to check that`
          : found && costOfStop(found, other);
      await guardStop('stop', cost, whenStopIsUnsafe(options));
      const { pid } = await own.post('/stop', { why: options.why }, { timeoutMs: QUICK_MS_MAX });
      // In another container, the same process ID is often in use too.
      const isLocal =
        profile !== null && !isCopy(profile) && (status?.host ?? hostname()) === hostname() && isRunning(pid);
      await waitUntilStopped({
        server,
        pid,
        isLocal,
        own,
        secondsMax: STOP_SECONDS_MAX + serviceStopMsMax(profile?.services ?? {}) / 1000,
      });
      const { text, isInactive } = await describeRemainingServer(servers, status);
      console.log(`${server} has stopped (process ${pid}); ${text}`);
      const wasInService = [status, other].some((one) => one !== null && isServing(one));
      if (options.ifSafe && wasInService && isInactive) process.exitCode = exitCode('down');
    });
}

function uncheckedError({ address }: ServerClient): AdminError {
  const todo = 'nothing was done, because the stop could not be checked. Run lockstep status';
  return new AdminError(
    'LS_ADMIN_SILENT',
    adminErrors.LS_ADMIN_SILENT(address, 'stopped, frozen or unreachable', todo),
  );
}

type StopWait = Readonly<{
  server: ServerName;
  pid: number;
  isLocal: boolean;
  own: ServerClient;
  secondsMax: number;
}>;

/** Waits until the process has ended or, on another machine, until its admin port is closed. */
async function waitUntilStopped({ server, pid, isLocal, own, secondsMax }: StopWait): Promise<void> {
  for (let waited = 0; waited < secondsMax * 1000; waited += POLL_MS) {
    const isAlive = isLocal ? isRunning(pid) : (await own.statusOrTooOld()) !== null;
    if (!isAlive) return;
    await sleep(POLL_MS);
  }
  const text = cliErrors.LS_CLI_STILL_RUNNING(server, pid, secondsMax);
  throw new CliError('LS_CLI_STILL_RUNNING', text, exitCode('refused'));
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
