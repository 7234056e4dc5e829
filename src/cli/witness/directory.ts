/** Finds the directory of the witness on this machine, so that commands and the service use the same one. */
import { existsSync } from 'node:fs';
import { chown } from 'node:fs/promises';
import { resolve } from 'node:path';
import { shellQuote } from '../../base/index.ts';
import { projectDirectory } from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { hasUnit } from '../server-env.ts';
import { makePrivateDirectory, platform, WindowsService } from '../../io/platform/index.ts';

export const MACHINE_DIRECTORY = platform.directories(process.env).machine.witness;
const USER = 'lockstep-witness';

const isPackaged = (): boolean => projectDirectory.startsWith('/usr/lib/lockstep/');

/** `given`: from the command line or the environment. */
export function witnessDirectory(given: string | undefined): string {
  if (given !== undefined) return resolve(given);
  if (process.getuid?.() === 0) return MACHINE_DIRECTORY;
  const own = platform.directories(process.env).user.witness;
  // Without this, a forgotten sudo would add the pair to a directory that the service never reads.
  if (!existsSync(own) && (isPackaged() || existsSync(MACHINE_DIRECTORY)))
    throw new CliError(
      'LS_CLI_WITNESS_ROOT',
      cliErrors.LS_CLI_WITNESS_ROOT(MACHINE_DIRECTORY),
      exitCode('refused'),
    );
  return own;
}

/** Creates the service's directory for the service's user, if there is one. */
export async function prepareForService(directory: string): Promise<void> {
  if (directory !== MACHINE_DIRECTORY || existsSync(directory)) return;
  const { serviceUser } = await import('../../setup/index.ts');
  const owner = await serviceUser(USER);
  if (owner === null) return;
  await makePrivateDirectory(directory);
  await chown(directory, owner.uid, owner.gid);
}

/** Returns the command that starts the witness of a directory. */
export function witnessStartCommand(directory: string, given: string | undefined): string {
  if (directory === MACHINE_DIRECTORY && hasUnit('lockstep-witness'))
    return 'systemctl enable --now lockstep-witness';
  const service = WindowsService.of(projectDirectory);
  if (service?.hasFiles() === true) return 'net start lockstep-witness';
  return `lockstep witness ${service === null ? 'serve' : 'install'}${given === undefined ? '' : ` --directory ${shellQuote(directory)}`}`;
}
