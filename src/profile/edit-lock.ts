/**
 * Takes the lock that guards every edit of a profile: the directory `<profile>.lock`, as proper-lockfile makes it with
 * its defaults. Operators' scripts take the same lock. Source: docs/operate/apply.md.
 */
import { realpath, stat, utimes } from 'node:fs/promises';
import { CodedError, errorCode, nullIfMissing } from '../base/index.ts';
import { profileErrors } from './errors.ts';

/** A lock that its holder has not refreshed for this long is taken over. */
const EDIT_LOCK_STALE_MS = 10_000;
/** Outlasts the lock of a program that was killed. The library may date a lock up to a second ahead. */
const WAIT_MS = EDIT_LOCK_STALE_MS + 2_000;
const RETRY_MS = 100;

class ProfileLockedError extends CodedError<'LS_PROFILE_LOCKED'> {
  override name = 'ProfileLockedError';
}

/** Passes `edit` the file that a link leads to. Rejects with LS_PROFILE_LOCKED if the lock is not free after `waitMs`. */
export async function withEditLock<T>(
  path: string,
  edit: (file: string) => Promise<T>,
  waitMs = WAIT_MS,
): Promise<T> {
  // The library installs handlers for signals when it is loaded, which a server's own process must not get.
  const { default: lockfile } = await import('proper-lockfile');
  const file = (await realpath(path).catch(nullIfMissing)) ?? path;
  await resetFutureTime(`${file}.lock`).catch(() => undefined);
  const release = await lockfile
    .lock(file, {
      realpath: false,
      stale: EDIT_LOCK_STALE_MS,
      retries: { retries: waitMs / RETRY_MS, factor: 1, minTimeout: RETRY_MS },
      // Only a disk that hangs takes so long. The default would end the process.
      onCompromised: () => undefined,
    })
    .catch((error: unknown) => {
      const code = errorCode(error);
      if (code !== 'ELOCKED' && code !== 'ENOTDIR' && code !== 'ENOTEMPTY') throw error;
      throw new ProfileLockedError(
        'LS_PROFILE_LOCKED',
        profileErrors.LS_PROFILE_LOCKED(file, code === 'ELOCKED'),
      );
    });
  try {
    return await edit(file);
  } finally {
    await release().catch(() => undefined);
  }
}

/** A lock from before the clock was set back must expire too. */
async function resetFutureTime(lock: string): Promise<void> {
  const now = new Date();
  if ((await stat(lock)).mtimeMs > now.getTime() + EDIT_LOCK_STALE_MS) await utimes(lock, now, now);
}
