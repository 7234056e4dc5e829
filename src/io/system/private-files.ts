/**
 * Private files and directories, which only their owner may read, whatever the umask is. Stores contain every
 * message and the users' password records.
 */
import { chmod, lstat, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { mkdirRecursive } from './mkdir.ts';

export const PRIVATE_FILE = 0o600;
export const PRIVATE_DIRECTORY = 0o700;
const OTHERS = 0o077;

/**
 * Creates a private directory. Missing parents get the usual permissions. Returns the topmost directory that
 * was created.
 */
export const makePrivateDirectory = (directory: string, make = mkdir): Promise<string | null> =>
  mkdirRecursive(directory, (each) => make(each, { mode: each === directory ? PRIVATE_DIRECTORY : 0o777 }));

/**
 * Removes the permissions of all other users from `path` and everything below it. Returns the paths that
 * could not be changed, because they belong to another user or because the disk has no permissions.
 */
export async function restrictToOwner(path: string): Promise<string[]> {
  const found = await lstat(path).catch(() => null);
  // A link has no permissions of its own, and its target is not ours.
  if (found === null || !(found.isFile() || found.isDirectory())) return [];
  const isClosed =
    (found.mode & OTHERS) === 0 ||
    (await chmod(path, found.mode & 0o700)
      .then(() => lstat(path))
      .then(({ mode }) => (mode & OTHERS) === 0)
      .catch(() => false));
  const below = found.isDirectory() ? await readdir(path).catch(() => []) : [];
  const open = await Promise.all(below.map((name) => restrictToOwner(join(path, name))));
  return [...(isClosed ? [] : [path]), ...open.flat()];
}
