/**
 * Writes the files of a new pair, with access only for the server's user. Never overwrites existing files.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { chown, mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorText } from '../base/index.ts';
import { createPrivateFile, mkdirRecursive, platform, PRIVATE_FILE } from '../io/platform/index.ts';
import { setupErrors, SetupError } from './errors.ts';
import type { PairDirectories, PlannedFile } from './plan.ts';
import { serviceUser } from './service-user.ts';

/** Throws a `SetupError` if any of the files exists. */
export function refuseExisting(paths: readonly string[], { directory }: PairDirectories): void {
  const existing = paths.filter((path) => existsSync(path));
  if (existing.length > 0)
    throw new SetupError('LS_SETUP_THERE', setupErrors.LS_SETUP_THERE(existing, directory));
}

/** Writes all files or none: if one fails, those already written are deleted. */
export async function writeNewFiles(
  files: readonly (Omit<PlannedFile, 'text'> & Readonly<{ text: string | Uint8Array }>)[],
  directories: PairDirectories,
): Promise<void> {
  refuseExisting(
    files.map(({ path }) => path),
    directories,
  );
  const setOwner = await serviceUserChown();
  const written: string[] = [];
  try {
    for (const directory of new Set([
      directories.home,
      directories.directory,
      ...files.map(({ path }) => dirname(path)),
    ])) {
      const made = await mkdirRecursive(directory, (path) => mkdir(path, { mode: 0o750 }));
      // `made` is the highest of the new directories.
      for (let each = directory; made !== null && each.startsWith(made); each = dirname(each))
        await setOwner(each);
    }
    for (const { path, text, mode } of files) {
      await createFile(path, text, mode);
      written.push(path);
      await setOwner(path);
    }
  } catch (error) {
    for (const path of written) await platform.remove(path);
    const why = `can't be created with its files (${errorText(error)})`;
    throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(directories.directory, why));
  }
}

/**
 * Replaces each file as a whole, because a server may read it at any time. If root does that for another user's server,
 * the file belongs to that user.
 */
export async function overwriteFiles(files: readonly PlannedFile[]): Promise<void> {
  const giveToService = await serviceUserChown();
  await replace(files, async (temporary, path) => {
    const owner = [path, dirname(path)]
      .map((each) => statSync(each, { throwIfNoEntry: false }))
      .find((found) => found !== undefined && found.uid !== 0);
    if (owner === undefined) await giveToService(temporary);
    else if (process.getuid?.() === 0) await chown(temporary, owner.uid, owner.gid);
  });
}

/**
 * Writes a file that an operator copies to another machine. With sudo, it belongs to the user who typed the
 * command.
 */
export function writePrivate(file: PlannedFile): Promise<void> {
  const { SUDO_UID: uid, SUDO_GID: gid } = process.env;
  const isSudo = process.getuid?.() === 0 && uid !== undefined && gid !== undefined;
  return replace([file], (path) => (isSudo ? chown(path, Number(uid), Number(gid)) : Promise.resolve()));
}

async function replace(
  files: readonly PlannedFile[],
  setOwner: (temporary: string, path: string) => Promise<void>,
): Promise<void> {
  for (const { path, text, mode } of files) {
    const temporary = `${path}.${randomBytes(4).toString('hex')}.new`;
    try {
      await createFile(temporary, text, mode);
      await setOwner(temporary, path);
      await platform.rename(temporary, path);
    } catch (error) {
      await platform.remove(temporary, { force: true });
      const why = `can't be written (${errorText(error)})`;
      throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(path, why));
    }
  }
}

/** Returns a function that changes the owner of a path to the service's user. */
async function serviceUserChown(): Promise<(path: string) => Promise<void>> {
  const owner = await serviceUser();
  return async (path) => {
    if (owner !== null) await chown(path, owner.uid, owner.gid);
  };
}

async function createFile(path: string, text: string | Uint8Array, mode: number): Promise<void> {
  const file = await (mode === PRIVATE_FILE ? createPrivateFile(path) : platform.open(path, 'wx', mode));
  await file.writeFile(text).finally(() => file.close());
}
