/** Kills the active server of a temporary pair, for `lockstep pair --kill-active`. */
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { CliError, cliErrors } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';
import { savedProfileOf } from '../../target-options.ts';
import { DIRECTORY_PREFIX } from './profiles.ts';
import { activeOf, activeOfProtected, WAIT_SECONDS_MAX, waitForPair } from './wait-for-pair.ts';

/** Waits until the pair is protected, so that a test can kill again and again. Fulfils when a server is active again. */
export async function killActive(directory: string): Promise<void> {
  if (!basename(directory).startsWith(DIRECTORY_PREFIX) || !existsSync(directory))
    throw new CliError('LS_CLI_NOT_TEMPORARY', cliErrors.LS_CLI_NOT_TEMPORARY(directory), exitCode('usage'));
  const profile = await savedProfileOf('primary', { profile: directory, kind: 'peer', set: [] });
  const victim = await waitForPair(profile, activeOfProtected);
  if (victim === null) throw timeout('nothing was killed, because the pair is not protected');
  process.kill(victim.pid, 'SIGKILL');
  const next = await waitForPair(profile, (pair) => {
    const active = activeOf(pair);
    return active?.pid === victim.pid ? null : active;
  });
  if (next === null) throw timeout(`${victim.server} was killed, but no server is active`);
  console.log(`${victim.server} was killed (process ${victim.pid}); ${next.server} is now active`);
}

const timeout = (what: string): CliError =>
  new CliError('LS_CLI_KILL', cliErrors.LS_CLI_KILL(what, WAIT_SECONDS_MAX), exitCode('refused'));
