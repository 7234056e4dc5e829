/**
 * Restarts one server, for example after an upgrade, and waits until the pair is protected. Its service manager
 * starts it again.
 */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { isServing, QUICK_MS_MAX, type ServerStatus } from '../../admin/index.ts';
import { costOfStop } from '../../core/verdict/index.ts';
import { examined, homeDirectory, ProfileRefused } from '../../profile/index.ts';
import { duration } from '../terminal/duration.ts';
import { exitCode } from '../exit-codes.ts';
import { CliFault, cliFaults } from '../faults.ts';
import { becomeServersUser } from '../servers-user.ts';
import { endingOf, pairStatus } from '../status/status.ts';
import {
  clientsOf,
  onServer,
  otherServer,
  profileOf,
  requestFor,
  type ServerName,
  type TargetOptions,
  type ServerClient,
} from '../target.ts';

const LOOK_MS = 100;

type RestartOptions = TargetOptions & Readonly<{ why: string; for: number; anyway: boolean }>;

const IF_OLD = 'stop it with `lockstep stop` and start it as before; it then runs the installed release';

export function addRestart(program: Command): void {
  onServer(program, 'restart', 'restart a server and wait until the pair is protected again')
    .option('--why <text>', 'reason to log on both servers', 'requested by an operator')
    .option('--for <time>', 'maximum wait, for example 60s or 5m', duration, 300_000)
    .option(
      '--anyway',
      "restart even if the other server can't take over and clients are disconnected",
      false,
    )
    .action(async (server: ServerName, options: RestartOptions) => {
      const { own, peer } = clientsOf(await profileOf(server, options, 'look'));
      const [before, other] = await Promise.all([own.status(), peer.status()]);
      const cost = before === null ? null : costOfStop(before, other);
      if (cost !== null && !options.anyway)
        throw new CliFault('LS_CLI_RESTART', cliFaults.LS_CLI_RESTART(cost), exitCode('refused'));
      // Two machines can have the same name, and each has only the key of its own server.
      const { LOCKSTEP_SERVER: here = server } = process.env;
      const isHere = before?.host === hostname() && here === server;
      if (isHere && !options.anyway) await refuseWrongProfile(before, options);
      const began = performance.now();
      const { pid } = await own.post(
        '/restart',
        { why: options.why, isChecked: isHere || options.anyway },
        { timeoutMs: QUICK_MS_MAX, ifOld: IF_OLD },
      );
      const took = (): string => `${((performance.now() - began) / 1000).toFixed(1)} s`;
      const isInTime = (): boolean => performance.now() - began < options.for;

      const now = await startedAgain(own, pid, isInTime);
      if (now === null) throw missing(server, options.for);
      console.log(`${server} is running again after ${took()}: ${released(before, now)}, process ${now.pid}`);

      const pair = await whenProtected(server, own, peer, isInTime);
      const isProtected = endingOf(pair) === 'done';
      const serving = [pair[server], pair[otherServer(server)]].find((one) => one !== null && isServing(one));
      console.log(
        isProtected
          ? `The pair is protected after ${took()}; ${serving?.server ?? 'no server'} is active`
          : `The pair is still not protected after ${took()}. Run lockstep status to see why`,
      );
      process.exitCode = exitCode(endingOf(pair));
    });
}

/**
 * Checks the profile and the certificates first if the server runs here. It could not start again if it refused them.
 */
async function refuseWrongProfile(running: ServerStatus, options: RestartOptions): Promise<void> {
  const { server } = running;
  const user = becomeServersUser(homeDirectory(process.env), running);
  try {
    const profile = await profileOf(server, options, 'run');
    const { tellCertificates } = await import('../../server/index.ts');
    await tellCertificates(profile, { say: () => undefined });
    const { faults } = await examined(requestFor(server, options, 'run'));
    // The server starts despite the remaining errors, with a warning.
    if (faults.length > 0) console.error(new ProfileRefused(faults).message);
  } catch (error) {
    const by =
      user === null ? '' : ` Checked with the permissions of ${user}, the user that runs the server:`;
    console.error(`The ${server} was not restarted, and continues with its previous profile.${by}`);
    throw error;
  }
}

/** Returns the status of the new process; null if none started in time. */
async function startedAgain(
  own: ServerClient,
  former: number,
  isInTime: () => boolean,
): Promise<ServerStatus | null> {
  while (isInTime()) {
    const status = await own.status();
    if (status !== null && status.pid !== former) return status;
    await sleep(LOOK_MS);
  }
  return null;
}

async function whenProtected(
  server: ServerName,
  own: ServerClient,
  peer: ServerClient,
  isInTime: () => boolean,
): ReturnType<typeof pairStatus> {
  while (true) {
    const pair = await pairStatus(server, own, peer);
    if (endingOf(pair) === 'done' || !isInTime()) return pair;
    await sleep(LOOK_MS);
  }
}

const released = (before: ServerStatus | null, now: ServerStatus): string =>
  before === null || before.version === now.version
    ? `version ${now.version}`
    : `version ${now.version} instead of ${before.version}`;

function missing(server: ServerName, waitedMs: number): CliFault {
  const text = cliFaults.LS_CLI_NOT_BACK(server, Math.round(waitedMs / 1000));
  return new CliFault('LS_CLI_NOT_BACK', text, exitCode('silent'));
}
