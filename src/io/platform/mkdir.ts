/** Creates a directory and its missing parents. Unlike with Node's recursive `mkdir`, each can get permissions of its own. */
import { dirname } from 'node:path';
import { errorCode } from '../../base/index.ts';

/**
 * Returns the topmost directory that was created; null if all existed. `mkdir` creates one directory. Rejects
 * as it does.
 */
export async function mkdirRecursive(
  directory: string,
  mkdir: (path: string) => Promise<unknown>,
): Promise<string | null> {
  try {
    return (await createIfMissing(directory, mkdir)) ? directory : null;
  } catch (error) {
    const above = dirname(directory);
    if (errorCode(error) !== 'ENOENT' || above === '.' || above === directory) throw error;
    const first = await mkdirRecursive(above, mkdir);
    const isOwn = await createIfMissing(directory, mkdir);
    return first ?? (isOwn ? directory : null);
  }
}

/**
 * False if the directory existed. Another process may create it at the same moment, because the servers of a
 * pair and their helpers start together.
 */
async function createIfMissing(
  directory: string,
  mkdir: (path: string) => Promise<unknown>,
): Promise<boolean> {
  try {
    await mkdir(directory);
    return true;
  } catch (error) {
    // Windows denies access to the root of a drive.
    const isRoot = errorCode(error) === 'EPERM' && dirname(directory) === directory;
    if (errorCode(error) !== 'EEXIST' && !isRoot) throw error;
    return false;
  }
}
