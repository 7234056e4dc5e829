/** Kills, stops and starts the servers of a running temporary pair, for `lockstep pair --kill-active`, `--stop` and `--start`. */
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { otherServer, SERVERS, type ServerName } from '../../../base/index.ts';
import type { Profile } from '../../../profile/index.ts';
import { pairOf, seenFrom } from '../../access/servers.ts';
import { CliError, cliErrors } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';
import { describeRemainingServer } from '../../remaining-server.ts';
import { savedProfileOf } from '../../target-options.ts';
import { terminate } from '../daemon/index.ts';
import type { ServerStatus } from '../../../reports/index.ts';
import { allowStart, isLeftOff, leaveOff } from './left-off.ts';
import { DIRECTORY_PREFIX } from './profiles.ts';
import { activeOf, activeOfProtected, WAIT_SECONDS_MAX, waitForPair } from './wait-for-pair.ts';

export type ServerChoice = ServerName | 'active' | 'standby';

/** Fulfils when a server is active again, unless both are left off. */
export async function killActive(
  directory: string,
  { leavesOff }: Readonly<{ leavesOff: boolean }>,
): Promise<void> {
  const profile = await profileIn(directory);
  if (leftOffIn(directory).length === SERVERS.length)
    throw new CliError('LS_CLI_BOTH_OFF', cliErrors.LS_CLI_BOTH_OFF(), exitCode('refused'));
  const victim = await waitForChoice(directory, profile, 'active');
  if (leavesOff) await leaveOff(directory, victim.server);
  process.kill(victim.pid, 'SIGKILL');
  const killed = `${victim.server} was killed (process ${victim.pid})`;
  if (leftOffIn(directory).length === SERVERS.length) return console.log(`${killed}; both servers are off`);
  const next = await waitForPair(profile, (pair) => {
    const active = activeOf(pair);
    return active?.pid === victim.pid ? null : active;
  });
  if (next === null) throw timeout(`${victim.server} was killed, but no server is active`);
  console.log(`${killed}; ${next.server} is now active`);
}

/** Fulfils when the other server has continued alone, if it can. */
export async function stopAndLeaveOff(directory: string, choice: ServerChoice): Promise<void> {
  const profile = await profileIn(directory);
  const off = leftOffIn(directory);
  const isOff = off.length === SERVERS.length || off.some((one) => choice === one || choice === 'standby');
  if (isOff) return console.log(`${choice} is already off`);
  const victim = await waitForChoice(directory, profile, choice);
  await leaveOff(directory, victim.server);
  await terminate(victim.server, victim.pid);
  console.log((await describeRemainingServer(seenFrom(victim.server, pairOf(profile)), victim)).text);
}

/** Fulfils when these servers respond. */
export async function startAgain(directory: string, servers: readonly ServerName[]): Promise<void> {
  const profile = await profileIn(directory);
  for (const server of servers) await allowStart(directory, server);
  for (const server of servers) {
    const status = await waitForPair(profile, (pair) => pair[server]);
    if (status === null) throw timeout(`${server} is not responding`);
    console.log(`${server} is running (process ${status.pid})`);
  }
}

async function profileIn(directory: string): Promise<Profile> {
  if (!basename(directory).startsWith(DIRECTORY_PREFIX) || !existsSync(directory))
    throw new CliError('LS_CLI_NOT_TEMPORARY', cliErrors.LS_CLI_NOT_TEMPORARY(directory), exitCode('usage'));
  return savedProfileOf('primary', { profile: directory, kind: 'peer', set: [] });
}

const leftOffIn = (directory: string): ServerName[] => SERVERS.filter((one) => isLeftOff(directory, one));

/** Waits until the pair is protected if it can be, so that a test can cause one failure after another. */
async function waitForChoice(
  directory: string,
  profile: Profile,
  choice: ServerChoice,
): Promise<ServerStatus> {
  const isWhole = leftOffIn(directory).length === 0;
  const found = await waitForPair(profile, (pair) => {
    const active = isWhole ? activeOfProtected(pair) : activeOf(pair);
    if (choice === 'active') return active;
    if (choice === 'standby') return active && pair[otherServer(active.server)];
    return isWhole && active === null ? null : pair[choice];
  });
  if (found !== null) return found;
  throw timeout(
    `nothing was done, because ${isWhole ? 'the pair is not protected' : 'that server is not ready'}`,
  );
}

const timeout = (what: string): CliError =>
  new CliError('LS_CLI_KILL', cliErrors.LS_CLI_KILL(what, WAIT_SECONDS_MAX), exitCode('refused'));
