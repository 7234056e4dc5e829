/**
 * Private files and directories, which only their owner may read, whatever the umask is. Stores contain every
 * message and the users' password records.
 */
import { chmod, lstat, mkdir, readdir, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { mkdirRecursive } from './mkdir.ts';
import { platform } from './current.ts';
import { platformErrors } from './errors.ts';

export const PRIVATE_FILE = 0o600;
export const PRIVATE_DIRECTORY = 0o700;
const OTHERS = 0o077;

/**
 * Creates a private directory. Missing parents get the usual permissions. Returns the topmost directory that
 * was created.
 */
export async function makePrivateDirectory(directory: string, make = mkdir): Promise<string | null> {
  const topmost = await mkdirRecursive(directory, (each) =>
    make(each, { mode: each === directory ? PRIVATE_DIRECTORY : 0o777 }),
  );
  if (topmost !== null) await restrictOrWarn(directory);
  return topmost;
}

/** Opens a new file for writing. It is private before it has any content. */
export async function createPrivateFile(path: string, flags = 'wx'): Promise<FileHandle> {
  const file = await platform.open(path, flags, PRIVATE_FILE);
  await restrictOrWarn(path);
  return file;
}

async function restrictOrWarn(path: string): Promise<void> {
  if (!(await platform.restrictAccess(path)))
    process.emitWarning(platformErrors.LS_PLATFORM_READABLE(path), { code: 'LS_PLATFORM_READABLE' });
}

/**
 * Removes the permissions of all other users from `path` and everything below it. Returns the paths that
 * could not be changed, because they belong to another user or because the disk has no permissions.
 */
export async function restrictToOwner(path: string): Promise<string[]> {
  const found = await lstat(path).catch(() => null);
  // A link has no permissions of its own, and its target is not ours.
  if (found === null || !(found.isFile() || found.isDirectory())) return [];
  // Everything below inherits the access list.
  if (!platform.hasModes) return (await platform.restrictAccess(path)) ? [] : [path];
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
