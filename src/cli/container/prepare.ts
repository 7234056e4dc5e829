/** Prepares a container for its server or its witness. */
import { access, constants } from 'node:fs/promises';
import { errorCode } from '../../base/index.ts';
import { addHostedPair } from '../../io/witness/index.ts';
import { homeDirectory } from '../../profile/index.ts';
import { hasProfileVariables, witnessPairFrom, writeProfilesFrom } from '../../setup/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { witnessDirectory } from '../witness/directory.ts';

export async function prepareServer(): Promise<void> {
  const { env } = process;
  const directory = env['LOCKSTEP_PROFILE'] ?? '/etc/lockstep';
  await checkVolume(homeDirectory(env), constants.W_OK);
  if (hasProfileVariables(env)) {
    await checkVolume(directory, constants.W_OK);
    for (const warning of await writeProfilesFrom(env, directory))
      console.error(`lockstep: warning: ${warning} [LS_PROFILE_MEANING]`);
    return;
  }
  await checkVolume(directory, constants.R_OK);
  if (env['LOCKSTEP_SERVER'] === undefined)
    throw new CliError('LS_CLI_NO_PROFILE', cliErrors.LS_CLI_NO_PROFILE(directory), exitCode('profile'));
}

export async function prepareWitness(): Promise<void> {
  const { env } = process;
  await checkVolume(homeDirectory(env), constants.W_OK);
  const pair = await witnessPairFrom(env);
  if (pair !== null)
    await addHostedPair(witnessDirectory(env['LOCKSTEP_WITNESS_DIRECTORY']), pair, {
      replacesKey: true,
      isRepeated: true,
    });
}

/** An engine creates a missing directory of the host for root, and the container does not run as root. */
async function checkVolume(directory: string, mode: number): Promise<void> {
  try {
    await access(directory, mode | constants.X_OK);
  } catch (error) {
    const text = cliErrors.LS_CLI_VOLUME(directory, errorCode(error) ?? '', process.getuid?.() ?? 0);
    throw new CliError('LS_CLI_VOLUME', text, exitCode('profile'));
  }
}
