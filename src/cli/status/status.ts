/**
 * Shows a summary and what to do now for `lockstep`, and all details of both servers for `lockstep status`. The
 * exit code shows whether the pair is protected. Scripts depend on the form of the JSON.
 */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { AdminError } from '../../admin/index.ts';
import { errorText, otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import {
  adviceFor,
  outageOf,
  pairVerdict,
  stepsBelowStatus,
  wrongSecretAdvice,
  unresolvedName,
  verdict,
  type Obstacle,
} from '../../core/verdict/index.ts';
import { withLocalHints } from '../../io/system/index.ts';
import { lockLocation, installPaths, witnessAddress, type Profile } from '../../profile/index.ts';
import { statusServersOf, type ReachedPair } from '../access/servers.ts';
import { exitCode, type ExitReason } from '../exit-codes.ts';
import { jsonText } from '../terminal/json-text.ts';
import { readRestoreNote } from '../../rescue/index.ts';
import type { ServerStatus } from '../../reports/index.ts';
import { readMergedEvents } from './merged-events.ts';
import { NAGIOS_UNKNOWN, nagiosLine, nagiosText } from './nagios-line.ts';
import { summaryScreen } from './summary-screen.ts';
import { statusScreen, type PairStatus } from './status-screen.ts';
import {
  serverCommand,
  profileOf,
  requestFor,
  type TargetOptions,
  type ServerClient,
} from '../target-options.ts';
import { serverStart, waitingProcess } from '../late-start/index.ts';
import { listInstances } from '../server-env.ts';
import { wrapLines } from '../terminal/wrap.ts';
import { watchScreen } from '../terminal/watch-screen.ts';

/** Timeout for a result within two seconds. The rest is for starting this process. */
const TIMEOUT_MS = 1_000;
/** Timeout for a second response from a server that has just responded. */
const REFRESH_TIMEOUT_MS = 500;
/** Timeout before both servers count as not responding. A machine that is only overloaded must not wake anyone. */
const NO_RESPONSE_TIMEOUT_MS = 3_000;
/** A few hundred events of each server. */
const EVENTS_BYTES = 32 * 1024;

type StatusOptions = Readonly<Record<'json' | 'all' | 'short' | 'watch' | 'nagios', boolean>>;

export function addStatusCommand(program: Command): void {
  serverCommand(program, 'status', 'show the status of both servers')
    .option('--json', 'print the answers of both servers as one JSON object', false)
    .option('--all', 'show all details; overrides --short', false)
    .option('--short', 'show a summary and what to do now, like lockstep without a command', false)
    .option('--watch', 'repeat the summary every two seconds', false)
    .option('--nagios', 'print one line for Nagios and similar programs, and use their exit codes', false)
    .action(async (server: ServerName, options: TargetOptions & StatusOptions) => {
      exitSoon(
        options.nagios
          ? await runNagiosCheck(server, options, nagiosLine)
          : await showStatus(server, options),
      );
    });
}

/** A hanging name lookup must not keep the process running. A long output must have left first. */
export function exitSoon(code: number): void {
  process.exitCode = code;
  process.stdout.write('', () => setTimeout(() => process.exit(), 100).unref());
}

async function showStatus(server: ServerName, options: TargetOptions & StatusOptions): Promise<number> {
  const servers = await statusServersOf(server, options);
  if (options.watch) return watchScreen(() => short(servers, options));
  if (options.short && !options.all && !options.json) {
    const { text, code } = await short(servers, options);
    console.log(text);
    return code;
  }
  const { own, peer } = servers;
  return printStatus(await withWaiting(pairStatus(server, own, peer), options), options.json);
}

function printStatus(pair: PairStatus, isJson: boolean): number {
  console.log(isJson ? jsonText(withVerdicts(pair)) : statusScreen(pair));
  if (!isJson) for (const step of stepsBelowStatus(pair, Date.now())) console.log(wrapLines(step).join('\n'));
  if (pair.stranger !== undefined) console.error(wrongSecretAdvice(pair.stranger));
  return statusExitCode(pair);
}

async function short(servers: ReachedPair, options: TargetOptions): Promise<{ text: string; code: number }> {
  const { server, own, peer, pairName, profile } = servers;
  const [pair, { events, missing }] = await Promise.all([
    withWaiting(quickPairStatus(server, own, peer), options),
    readMergedEvents(servers, options, { bytesMax: EVENTS_BYTES, timeoutMs: TIMEOUT_MS }),
  ]);
  const facts = { pair, pairName, events: missing.length === 2 ? null : events, now: Date.now() };
  if (profile === null) {
    const site = (pair.primary ?? pair.secondary)?.lock;
    return {
      text: summaryScreen({ ...facts, site, hosts: { primary: '', secondary: '', share: '' } }),
      code: statusExitCode(pair),
    };
  }
  const { gateway, lock } = profile;
  const { length } = listInstances();
  if (isUnset(options) && pair.silences === undefined && pair.primary === null && pair.secondary === null) {
    const witness = length === 0 ? await (await import('../witness/summary.ts')).witnessSummary() : null;
    if (witness !== null) return witness;
    if (!installPaths.isCheckout)
      return { text: length === 0 ? UNSET : NO_FIRST, code: statusExitCode(pair) };
  }
  const isHere = process.env['LOCKSTEP_SERVER'] === server;
  const text = summaryScreen({
    ...facts,
    hosts: {
      primary: '',
      secondary: '',
      share: lock.kind === 'witness' ? witnessAddress(lock).host : gateway.host,
      [server]: isHere ? hostname() : '',
      [otherServer(server)]: profile.peer.host,
    },
    site: lockLocation(lock),
    restored:
      pair.primary === null || pair.secondary === null ? await restoredHere(profile, options) : undefined,
  });
  const others =
    length > 1 ? `\nThis machine has ${length} pairs. To see all of them, run lockstep pairs.` : '';
  return { text: `${withLocalHints(text)}${others}`, code: statusExitCode(pair) };
}

/** Returns the server whose store on this machine was restored, and has not been active since. */
async function restoredHere(
  { server, store }: Profile,
  options: TargetOptions,
): Promise<ServerName | undefined> {
  if (readRestoreNote(store.path)?.isOver === false) return server;
  const other = await profileOf(otherServer(server), { ...options, set: [] }, 'look').catch(() => null);
  return other !== null && readRestoreNote(other.store.path)?.isOver === false ? other.server : undefined;
}

const UNSET = `NOT SET UP   This machine does not belong to a pair yet, and no server is running.
Do now: run lockstep init to create a pair. On the second machine, run lockstep
init --from with the file that the first machine has written. On a witness, run
lockstep witness. To try a pair on this machine alone, run lockstep pair.`;

const NO_FIRST = `NOT SET UP   This machine has no first pair, so each command needs --pair.
Do now: run lockstep pairs to see the names of the other pairs.`;

/** Returns true if the machine is not configured, so the program uses the profiles that it came with. */
const isUnset = ({ profile }: TargetOptions): boolean =>
  process.env['LOCKSTEP_SERVER'] === undefined && profile === 'haprofile1';

export async function readPairStatus(server: ServerName, options: TargetOptions): Promise<PairStatus> {
  const { own, peer } = await statusServersOf(server, options);
  return withWaiting(quickPairStatus(server, own, peer), options);
}

/** Reports errors of the check itself in the same form, as UNKNOWN. */
export async function runNagiosCheck(
  server: ServerName,
  options: TargetOptions,
  check: typeof nagiosLine,
): Promise<number> {
  try {
    const { line, code } = check(await readPairStatus(server, options));
    console.log(line);
    return code;
  } catch (error) {
    console.log(nagiosText(`UNKNOWN - ${errorText(error)}`));
    return NAGIOS_UNKNOWN;
  }
}

export const pairStatus = (server: ServerName, own: ServerClient, peer: ServerClient): Promise<PairStatus> =>
  combineResponses(server, [own, peer], [catchTokenError(own.status()), catchTokenError(peer.status())]);

/** Waits at most one more second for the other server once one has responded, because its status covers both. */
export function quickPairStatus(
  server: ServerName,
  own: ServerClient,
  peer: ServerClient,
): Promise<PairStatus> {
  const requests = [
    catchTokenError(own.status(NO_RESPONSE_TIMEOUT_MS)),
    catchTokenError(peer.status(NO_RESPONSE_TIMEOUT_MS)),
  ] as const;
  // A server with another secret reports nothing about the pair.
  const requireStatus = async (one: Promise<StatusResponse>): Promise<void> => {
    const response = await one;
    if (response === null || response instanceof AdminError) throw new Error('no status');
  };
  const enough = Promise.all([
    Promise.any(requests.map(requireStatus)),
    sleep(TIMEOUT_MS, null, { ref: false }),
  ]);
  const soon = (one: Promise<StatusResponse>): Promise<StatusResponse> =>
    Promise.race([
      one,
      enough.then(
        () => null,
        () => one,
      ),
    ]);
  return combineResponses(server, [own, peer], [soon(requests[0]), soon(requests[1])]);
}

/** The status of a server, null if it is not responding, or an error if it has another secret. */
type StatusResponse = ServerStatus | AdminError | null;

/** Rejects if there is no status and a server has another secret. */
async function combineResponses(
  server: ServerName,
  [own, peer]: readonly [ServerClient, ServerClient],
  requests: readonly [Promise<StatusResponse>, Promise<StatusResponse>],
): Promise<PairStatus> {
  const early = await Promise.all(requests);
  const [mine, other] = await Promise.all([
    withAllQueues(early[1] === null ? await refresh(early[0], own) : early[0], own),
    withAllQueues(early[0] === null ? await refresh(early[1], peer) : early[1], peer),
  ]);
  const isOf = (response: StatusResponse): ServerName | undefined =>
    response instanceof AdminError ? undefined : response?.server;
  const others = isOf(other);
  // Addresses from the command line can be in any order.
  const first = isOf(mine) ?? (others === undefined ? server : otherServer(others));
  const stranger =
    mine instanceof AdminError ? first : other instanceof AdminError ? otherServer(first) : null;
  const tokenError = [mine, other].find((one) => one instanceof AdminError);
  const given = {
    [first]: mine instanceof AdminError ? null : mine,
    [otherServer(first)]: other instanceof AdminError ? null : other,
  };
  const pair = { primary: given['primary'] ?? null, secondary: given['secondary'] ?? null };
  if (tokenError !== undefined && pair.primary === null && pair.secondary === null) throw tokenError;
  const cause = ({ unresolvedHost }: ServerClient): Obstacle | null =>
    unresolvedHost ? unresolvedName(unresolvedHost, 'this machine') : null;
  const named = withSilence(withSilence(pair, first, cause(own)), otherServer(first), cause(peer));
  return stranger === null ? named : { ...named, stranger };
}

const withSilence = (pair: PairStatus, server: ServerName, cause: Obstacle | null): PairStatus =>
  cause === null || pair[server] !== null
    ? pair
    : { ...pair, silences: { ...pair.silences, [server]: cause } };

/** Adds the reasons of servers on this machine that are waiting to start. */
async function withWaiting(status: Promise<PairStatus>, options: TargetOptions): Promise<PairStatus> {
  let pair = await status;
  for (const server of SERVERS.filter((name) => pair[name] === null && options.servers === undefined)) {
    const waiting = await waitingProcess(serverStart(requestFor(server, options, 'look')));
    pair = withSilence(
      pair,
      server,
      waiting && { why: `the ${server} is waiting to start: ${waiting.why}`, todo: waiting.todo },
    );
  }
  return pair;
}

/**
 * Asks a server again after the wait for the other one. If that one has just lost power, the first response does not
 * show the missed heartbeats yet.
 */
async function refresh(response: StatusResponse, client: ServerClient): Promise<StatusResponse> {
  if (response === null || response instanceof AdminError || response.peer.state === 'DEAD') return response;
  return (await catchTokenError(client.status(REFRESH_TIMEOUT_MS))) ?? response;
}

const withAllQueues = async (response: StatusResponse, client: ServerClient): Promise<StatusResponse> =>
  response instanceof AdminError || response?.moreQueues === undefined
    ? response
    : client.withAllQueues(response);

const catchTokenError = (status: Promise<ServerStatus | null>): Promise<StatusResponse> =>
  status.catch((error: unknown) => {
    if (error instanceof AdminError && error.code === 'LS_ADMIN_TOKEN') return error;
    throw error;
  });

const withVerdicts = ({ primary, secondary, stranger, silences = {} }: PairStatus) => ({
  primary: { verdict: verdict(primary, secondary), status: primary },
  secondary: { verdict: verdict(secondary, primary), status: secondary },
  pair: pairVerdict({ primary, secondary, silences }),
  advice: adviceFor({
    primary,
    secondary,
    stranger,
    verdict: pairVerdict({ primary, secondary, silences }),
    now: Date.now(),
  }),
});

/** Evaluates a server that is not responding by what the other one reports about it. */
export function exitReasonOf({ primary, secondary, stranger }: PairStatus): ExitReason {
  const verdicts = [verdict(primary, secondary), verdict(secondary, primary)];
  const kinds = verdicts.map(({ kind }) => kind);
  const responding = [primary, secondary].filter((status): status is ServerStatus => status !== null);
  if (responding.length === 0) return 'silent';
  if (responding.some((one) => outageOf(one) !== null)) return 'down';
  if (kinds.includes('alone') || verdicts.some(({ word }) => word === 'atRisk')) return 'alone';
  // The active server knows first that the standby can take over. A switchover at this moment would fail.
  if (kinds.includes('protected') && kinds.includes('standby')) return 'alone';
  if (kinds.includes('protected')) return 'done';
  return stranger === undefined ? 'down' : 'silent';
}

/** An active server that is trying to get its lock back is AT RISK with exit code 0 (docs/operate/status.md). */
function statusExitCode(pair: PairStatus): number {
  const reason = exitReasonOf(pair);
  const active = [pair.primary, pair.secondary].find((one) => one?.state === 'ACTIVE') ?? null;
  if (reason !== 'alone' || active === null) return exitCode(reason);
  const [risk, second] = verdict(active, pair[otherServer(active.server)]).risks;
  return exitCode(
    risk?.need === 'lock' && risk.server === active.server && second === undefined ? 'done' : reason,
  );
}
