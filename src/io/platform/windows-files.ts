/**
 * Files on Windows. A backup program or a virus scanner that has a file open can keep others from writing, replacing or
 * removing it, so those calls are repeated. A flush is never repeated, because its error may be reported only once.
 */
import { execFile } from 'node:child_process';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { win32 } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { CodedError, errorCode } from '../../base/index.ts';
import { UNKNOWN_MOUNT, type Mount, type Platform } from './platform.ts';

const WAIT_MS = 30_000;
const RETRY_MS = 20;
/** A directory is not empty while a removed file in it is still open. */
const IN_USE: readonly (string | null)[] = ['EBUSY', 'EPERM', 'ENOTEMPTY'];
/** A lock forbids reading, so it covers one byte far behind the content. */
const LOCK_RANGE = [2 ** 30, 1] as const;
/** The system, administrators and the owner. Their names depend on the language of Windows. */
const TRUSTED = ['*S-1-5-18', '*S-1-5-32-544', '*S-1-3-4'];

export const windowsFiles = {
  syncFlags: null,
  directFlag: null,
  directoryAccess: 'r+',
  replacesOpenFiles: false,
  isInUse: (error) => IN_USE.includes(errorCode(error)),
  // Here, EPERM means a missing permission.
  open: (path, flags, mode) => retry(() => open(path, flags, mode), ['EBUSY']),
  rename: async (from, to, waitMs) => {
    await retry(() => rename(from, to), IN_USE, waitMs);
    // NTFS also keeps the name in the file's own record. If the file is in use, the directory's flush has to do.
    const file = await open(to, 'r+').catch(() => null);
    if (file !== null) await file.sync().finally(() => file.close());
  },
  remove: (path, options, waitMs) => retry(() => rm(path, options), IN_USE, waitMs),
  // Before libuv 1.51, the two calls may report different devices.
  isSameFile: (opened, named) => opened.ino === named.ino,
  isBeingWritten: () => Promise.resolve(false),
  hasKernelTables: false,
  mountOf: (directory) => realpath(directory).then(mountAt, () => UNKNOWN_MOUNT),

  hasModes: false,
  restrictAccess: async (path) => {
    const icacls = win32.join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'icacls.exe');
    try {
      const rights = (await stat(path)).isDirectory() ? '(OI)(CI)F' : 'F';
      const grants = TRUSTED.map((who) => `${who}:${rights}`);
      await promisify(execFile)(icacls, [path, '/inheritance:r', '/grant:r', ...grants], {
        windowsHide: true,
      });
      return true;
    } catch {
      return false;
    }
  },

  tryLock: (fd) => Promise.resolve(fd).then(tryLockNow),
  tryLockNow,
  requireLocks: () => void rangeLocks(),
  unlockNow: (fd) => rangeLocks().unlock(fd, ...LOCK_RANGE),
} satisfies Partial<Platform>;

async function retry<T>(call: () => Promise<T>, codes: typeof IN_USE, waitMs = WAIT_MS): Promise<T> {
  for (const until = performance.now() + waitMs; ; await pause(RETRY_MS)) {
    try {
      return await call();
    } catch (error) {
      if (!codes.includes(errorCode(error)) || performance.now() >= until) throw error;
    }
  }
}

/** In a real path, Windows has replaced links and the letters of network drives with what they lead to. */
const mountAt = (realPath: string): Mount =>
  /^[a-z]:/i.test(realPath) ? { kind: 'local', localLocks: null } : UNKNOWN_MOUNT;

function tryLockNow(fd: number): boolean {
  try {
    return rangeLocks().tryLock(fd, ...LOCK_RANGE);
  } catch (error) {
    if (errorCode(error) === 'EBUSY') return false;
    throw error;
  }
}

type RangeLocks = Readonly<{
  tryLock: (fd: number, offset: number, length: number) => boolean;
  unlock: (fd: number, offset: number, length: number) => void;
}>;

/** The add-on calls LockFileEx. It comes ready built. */
function rangeLocks(): RangeLocks {
  try {
    return createRequire(import.meta.url)('fs-native-extensions') as RangeLocks; // It has no types.
  } catch {
    throw new CodedError(
      'LS_CLI_ADDON',
      "the file-lock add-on (fs-native-extensions) can't be loaded. Unpack the zip again or, in a clone, run npm ci --include=optional",
    );
  }
}
