/** Refuses a start as the wrong user, before it writes files that the right user could not use. */
import { accessSync, constants, statSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { errorCode } from '../../base/index.ts';
import { homeDirectory, validateProfile, valueAt, type ProfileRequest } from '../../profile/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { ownsItsData } from '../server-env.ts';
import { userName } from '../drop-privileges.ts';

/** Refuses to run as root if the data belongs to the service's user. */
export function refuseWrongUser(): void {
  const home = homeDirectory(process.env);
  if (!ownsItsData(process.env, home)) throw ownerError(home, statSync(home).uid);
}

/** Also checks the store, because a server that was set up by hand has only that to show who runs it. */
export async function refuseForeignStore(request: ProfileRequest): Promise<void> {
  refuseWrongUser();
  const path = valueAt((await validateProfile(request)).source.values, ['store', 'path']);
  const me = process.getuid?.();
  if (typeof path !== 'string' || me === undefined) return;
  const store = resolve(request.home, path);
  // A new store belongs to the user who has created the directories of its pair.
  const paths = [join(store, 'server.lock'), store];
  for (let above = dirname(store); above.startsWith(request.home + sep); above = dirname(above))
    paths.push(above);
  for (const each of paths) {
    const owner = ownerOf(each);
    if (owner === null) continue;
    // A container's user often writes through a group, into a volume of root.
    if (owner === me || (me !== 0 && !isDenied(each))) return;
    throw ownerError(each === paths[0] ? store : each, owner);
  }
}

function ownerOf(path: string): number | null {
  try {
    return statSync(path).uid;
  } catch {
    return null;
  }
}

function isDenied(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch (error) {
    return errorCode(error) === 'EACCES';
  }
}

const ownerError = (path: string, owner: number): CliError =>
  new CliError('LS_CLI_OWNER', cliErrors.LS_CLI_OWNER(path, userName(owner)), exitCode('refused'));
