/**
 * Restarts one server, for example after an upgrade, and waits until the pair is protected. Its service manager
 * starts it again.
 */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { AdminError, adminErrors, isServing, QUICK_MS_MAX } from '../../admin/index.ts';
import { errorText, otherServer, type ServerName } from '../../base/index.ts';
import { costOfStop, pairVerdict } from '../../core/verdict/index.ts';
import { homeDirectory, InvalidProfileError, profileIn } from '../../profile/index.ts';
import { startedProfile } from '../started-profile.ts';
import { isRemote } from '../access/remote-servers.ts';
import { serversOf, seenFrom, type ReachedPair } from '../access/servers.ts';
import { parseDuration } from '../terminal/duration.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { statusOf } from '../remaining-server.ts';
import { guardStop } from '../stop-guard.ts';
import { exitReasonOf, pairStatus } from '../status/status.ts';
import {
  serverCommand,
  requestFor,
  savedClientsOf,
  profileOf,
  type TargetOptions,
  type ServerClient,
} from '../target-options.ts';
import { missingResource, serverStart } from '../late-start/index.ts';
import type { ServerStatus } from '../../reports/index.ts';
import { loadProgram } from './load-program.ts';
import { isCopy } from '../copied-profile.ts';

const POLL_MS = 100;
export const RESTART_MS_MAX = 300_000;

type RestartOptions = TargetOptions & Readonly<{ why: string; for: number; anyway: boolean }>;

export function addRestartCommand(program: Command): void {
  serverCommand(program, 'restart', 'restart a server and wait until the pair is protected again')
    .option('--why <text>', 'reason to log on both servers', 'requested by an operator')
    .option('--for <time>', 'maximum wait, for example 60s or 5m', parseDuration, RESTART_MS_MAX)
    .option(
      '--anyway',
      "restart even if the other server can't take over and clients are disconnected",
      false,
    )
    .action(async (server: ServerName, options: RestartOptions) => {
      // The server could not start again if its profile had errors.
      if (!isRemote(options))
        await profileOf(server, options, 'check').catch((error: unknown) => {
          console.error(`The ${server} was not restarted, and continues with its previous profile.`);
          throw error;
        });
      process.exitCode = await restartServer(server, await serversOf(server, options), options);
    });
}

/** Returns the exit code. `servers`: as either server sees them. */
export async function restartServer(
  server: ServerName,
  servers: ReachedPair,
  options: RestartOptions,
): Promise<number> {
  const { own, peer, profile } = seenFrom(server, servers);
  // The restart may give the server another address.
  const next = seenFrom(server, { ...servers, ...(profile && savedClientsOf(profile)) }).own;
  const [before, other] = await Promise.all([own.status(), peer.status()]);
  const cost = before === null ? null : costOfStop(before, other);
  await guardStop('restart', cost, options.anyway ? 'warn' : 'refuse');
  // Two machines can have the same name, and each has only the key of its own server.
  const { LOCKSTEP_SERVER: here = server } = process.env;
  const isHere = before?.host === hostname() && here === server && profile !== null && !isCopy(profile);
  if (isHere) await refuseImpossibleStart(server, options);
  if (isHere && !options.anyway) await refuseInvalidProfile(before, options);
  const startedAt = performance.now();
  const { pid } = await own.post(
    '/restart',
    { why: options.why, isChecked: isHere || options.anyway },
    { timeoutMs: before === null ? QUICK_MS_MAX : options.for + QUICK_MS_MAX },
  );
  const took = (): string => `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
  const isInTime = (): boolean => performance.now() - startedAt < options.for;

  const now = await waitForRestart(next, pid, isInTime);
  if (now === null) {
    const remaining = await statusOf(peer);
    console.log(
      `${otherServer(server)} is ${remaining === null ? 'not responding' : isServing(remaining) ? 'active' : 'not active'}`,
    );
    throw restartTimeoutError(server, options.for);
  }
  console.log(`${server} is running again after ${took()}: ${versionText(before, now)}, process ${now.pid}`);

  const pair = await waitUntilProtected(server, next, peer, isInTime);
  const isProtected = exitReasonOf(pair) === 'done';
  const serving = [pair[server], pair[otherServer(server)]].find((one) => one !== null && isServing(one));
  console.log(
    isProtected
      ? `The pair is protected after ${took()}; ${serving?.server ?? 'no server'} is active`
      : `The pair is still not protected after ${took()}; ${serving?.server ?? 'no responding server'} is active. Run lockstep status to see why`,
  );
  return exitCode(exitReasonOf(pair));
}

async function refuseImpossibleStart(server: ServerName, options: RestartOptions): Promise<void> {
  const start = { ...serverStart(requestFor(server, options, 'look')), isRunning: async () => false };
  const missing = options.anyway ? null : await missingResource(start);
  const why =
    missing === null ? await loadProgram().then(() => null, errorText) : `${missing.why}. ${missing.todo}`;
  if (why !== null) throw new AdminError('LS_ADMIN_PROGRAM', adminErrors.LS_ADMIN_PROGRAM(why));
}

/**
 * Checks the profile first if the server runs here. It could not start again if it refused that.
 */
async function refuseInvalidProfile(running: ServerStatus, options: RestartOptions): Promise<void> {
  const { server } = running;
  const user = dropPrivileges(homeDirectory(process.env), running);
  try {
    const request = requestFor(server, options, 'run');
    const { validateStart } = await import('../../server/index.ts');
    const checker = { kind: 'command', running: (await startedProfile(request)) ?? undefined } as const;
    const found = await validateStart(request, { checker });
    profileIn(found, request.home);
    // Without the copy, the server's own ports look busy.
    const issues = found.issues.filter(({ code }) => code !== 'LS_PROFILE_LISTEN' || checker.running);
    // The server starts despite the remaining errors, with a warning.
    if (issues.length > 0) console.error(new InvalidProfileError(issues).message);
  } catch (error) {
    const by =
      user === null ? '' : ` Checked with the permissions of ${user}, the user that runs the server:`;
    console.error(`The ${server} was not restarted, and continues with its previous profile.${by}`);
    throw error;
  }
}

/** Returns the status of the new process; null if none started in time. */
async function waitForRestart(
  own: ServerClient,
  previousPid: number,
  isInTime: () => boolean,
): Promise<ServerStatus | null> {
  while (isInTime()) {
    // The previous process may have another secret.
    const status = await own.status().catch(() => null);
    if (status !== null && status.pid !== previousPid) return status;
    await sleep(POLL_MS);
  }
  return null;
}

/** A server that has just started is often at risk for a moment. */
const EXPLAIN_AFTER_MS = 5_000;

async function waitUntilProtected(
  server: ServerName,
  own: ServerClient,
  peer: ServerClient,
  isInTime: () => boolean,
): ReturnType<typeof pairStatus> {
  for (let [told, tellAt] = ['', performance.now() + EXPLAIN_AFTER_MS]; ;) {
    const pair = await pairStatus(server, own, peer);
    if (exitReasonOf(pair) === 'done' || !isInTime()) return pair;
    const { word, why } = pairVerdict(pair);
    if (word === 'AT RISK' && why !== told && performance.now() >= tellAt) {
      console.error(stripUnprintable(`Waiting, because the pair is at risk: ${why}`));
      [told, tellAt] = [why, performance.now() + EXPLAIN_AFTER_MS];
    }
    await sleep(POLL_MS);
  }
}

const versionText = (before: ServerStatus | null, now: ServerStatus): string =>
  before === null || before.version === now.version
    ? `version ${now.version}`
    : `version ${now.version} instead of ${before.version}`;

function restartTimeoutError(server: ServerName, waitedMs: number): CliError {
  const text = cliErrors.LS_CLI_NOT_BACK(server, Math.round(waitedMs / 1000));
  return new CliError('LS_CLI_NOT_BACK', text, exitCode('silent'));
}
