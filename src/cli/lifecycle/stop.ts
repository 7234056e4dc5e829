/** Stops a server cleanly and shows which server is active. */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { isServing, QUICK_MS_MAX, type ServerStatus } from '../../admin/index.ts';
import { otherServer, type ServerName } from '../../base/index.ts';
import { costOfStop } from '../../core/verdict/index.ts';
import { serviceStopMsMax } from '../../profile/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import {
  clientsOf,
  serverCommand,
  profileOf,
  type TargetOptions,
  type ServerClient,
} from '../target-options.ts';

/** Time to stop after the services have ended. Draining has its own, much lower limit. */
const STOP_SECONDS_MAX = 60;
/** Longer than any takeover after a clean stop. */
const TAKEOVER_SECONDS = 5;
const POLL_MS = 100;

export function addStopCommand(program: Command): void {
  serverCommand(program, 'stop', 'stop a server cleanly and show which server is active')
    .option('--why <text>', 'reason to log on both servers', 'requested by an operator')
    .action(async (server: ServerName, options: TargetOptions & { why: string }) => {
      const profile = await profileOf(server, options, 'look');
      const { own, peer } = clientsOf(profile);
      const status = await own.status();
      const other = await statusOf(peer);
      // Without the other server's status, only this one knows whether it is connected.
      const isUnknown = other === null && status?.peer.state === 'PASSIVE';
      const cost = status === null || isUnknown ? null : costOfStop(status, other);
      if (cost !== null) console.log(cost);
      const { pid } = await own.post('/stop', { why: options.why }, { timeoutMs: QUICK_MS_MAX });
      // In another container, the same process ID is often in use too.
      const isLocal = (status?.host ?? hostname()) === hostname() && isRunning(pid);
      await waitUntilStopped({
        server,
        pid,
        isLocal,
        own,
        secondsMax: STOP_SECONDS_MAX + serviceStopMsMax(profile.services) / 1000,
      });
      console.log(
        `${server} has stopped (process ${pid}); ${await describeOtherServer(otherServer(server), peer, status)}`,
      );
    });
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
    const isAlive = isLocal ? isRunning(pid) : (await own.status()) !== null;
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

/** A server that refuses this profile's secret must not prevent the stop of the other one. */
const statusOf = (peer: ServerClient): Promise<ServerStatus | null> => peer.status().catch(() => null);

/** `before`: the last status of the server that has stopped. */
async function describeOtherServer(
  other: ServerName,
  peer: ServerClient,
  before: ServerStatus | null,
): Promise<string> {
  let status = await statusOf(peer);
  for (
    let waited = 0;
    status !== null && !isServing(status) && waited < TAKEOVER_SECONDS * 1000;
    waited += POLL_MS
  ) {
    await sleep(POLL_MS);
    status = await statusOf(peer);
  }
  const seen = before?.peer.state ?? 'DEAD';
  if (status === null && seen !== 'DEAD')
    return `${other} was ${seen} just before, but its admin port ${peer.address} is not responding. Run lockstep status on its machine, and check admin.host in its profile`;
  if (status === null) return `${other} is not responding, so no server is active`;
  const serves = isServing(status) ? 'is active' : 'is not active; check its log';
  return `${other} ${serves} (${status.state})`;
}
