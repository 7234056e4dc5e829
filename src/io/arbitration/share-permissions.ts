/**
 * Checks this server's permissions to write on the share, and also the mount and its free space. It writes nothing
 * and touches no lock. Only the keeper's process uses it.
 * Source: PROTOCOL.md §4 (needs).
 */
import { constants } from 'node:fs';
import { access, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorCode, type ServerName } from '../../base/index.ts';
import { arbitrationErrors } from './errors.ts';

/** Null if it could write. */
export async function whyNotWritable(
  lockFile: string,
  server: ServerName,
  reliefFiles: readonly string[] = [],
): Promise<string | null> {
  const directory = dirname(lockFile);
  const obstacles = await Promise.all([
    ...[directory, lockFile, `${lockFile}.${server}`, ...reliefFiles].map(whyNotOpen),
    whyNoSpace(directory),
  ]);
  return obstacles.find((obstacle) => obstacle !== null) ?? null;
}

export async function whyNotOpen(path: string): Promise<string | null> {
  try {
    await access(path, constants.W_OK);
    return null;
  } catch (error) {
    // A missing file is created by the first server that needs it.
    const code = errorCode(error);
    if (code === 'EROFS') return arbitrationErrors.LS_LOCK_READ_ONLY(path);
    return code === 'ENOENT' ? null : arbitrationErrors.LS_LOCK_SHARE(path, String(code));
  }
}

/** Checks the free space, because a new keeper starts with a new block file. */
async function whyNoSpace(directory: string): Promise<string | null> {
  const space = await statfs(directory).catch(() => null);
  // Some file systems don't report free space and return 0 of 0.
  const isFull = space !== null && space.blocks > 0 && space.bavail === 0;
  return isFull ? arbitrationErrors.LS_LOCK_SHARE(directory, 'ENOSPC') : null;
}
