/** What Linux and macOS have in common. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { open, rename, rm, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, shellQuote } from '../../base/index.ts';
import { fileLocks } from './fs-ext.ts';
import type { Platform } from './platform.ts';
import { userDirectory } from './user-directory.ts';

/** Errors with which a file system reports that another process holds the lock. SMB mounts use EACCES. */
const BUSY: readonly (string | null)[] = ['EAGAIN', 'EWOULDBLOCK', 'EACCES'];
const FD_CLOEXEC = 1;

export const posix = {
  syntax: 'posix',
  directories: ({
    XDG_CONFIG_HOME: config = join(userDirectory(), '.config'),
    XDG_STATE_HOME: state = join(userDirectory(), '.local/state'),
  }) => ({
    user: {
      config: join(config, 'lockstep'),
      state: join(state, 'lockstep'),
      witness: join(state, 'lockstep-witness'),
    },
    // The same as in the units for systemd.
    machine: { config: '/etc/lockstep', state: '/var/lib/lockstep', witness: '/var/lib/lockstep-witness' },
  }),

  quote: shellQuote,
  quoteArguments: (words) => words.map(shellQuote).join(' '),
  quoteProgram: shellQuote,
  translateHints: (text) => text,
  typedArguments: (args) => args,
  typedPath: (value) => value,
  quotingWarning: () => null,
  recodesPipes: false,

  directoryAccess: 'r',
  replacesOpenFiles: true,
  isInUse: () => false,
  open: (path, flags, mode) => open(path, flags, mode),
  rename: (from, to) => rename(from, to),
  remove: (path, options) => (options === undefined ? unlink(path) : rm(path, options)),
  isSameFile: (opened, named) => opened.ino === named.ino && opened.dev === named.dev,
  hasModes: true,
  restrictAccess: () => Promise.resolve(true),

  // A flock that waits would block a thread permanently.
  tryLock: (fd) =>
    new Promise((resolve, reject) => {
      fileLocks().flock(fd, 'exnb', (error) => {
        if (error === null) resolve(true);
        else if (BUSY.includes(errorCode(error))) resolve(false);
        else reject(error);
      });
    }),
  tryLockNow: (fd) => {
    try {
      fileLocks().flockSync(fd, 'exnb');
      return true;
    } catch (error) {
      if (BUSY.includes(errorCode(error))) return false;
      throw error;
    }
  },
  requireLocks: () => void fileLocks(),
  unlockNow: (fd) => fileLocks().flockSync(fd, 'un'),
  hasSocketFiles: true,

  // A suspended process handles SIGTERM only after SIGCONT.
  stopChild: (child) => {
    child.kill('SIGTERM');
    child.kill('SIGCONT');
  },
  terminate: (pid) => {
    process.kill(pid, 'SIGTERM');
    process.kill(pid, 'SIGCONT');
  },
  forwardStopRequests: () => undefined,
  commandOf: (pid) =>
    orNull(() =>
      execFileSync('ps', ['-p', String(pid), '-o', 'args='], { encoding: 'utf8' }).replace('\n', ' '),
    ) ?? '',
  parentOf: (pid) =>
    Number(orNull(() => execFileSync('ps', ['-p', String(pid), '-o', 'ppid='], { encoding: 'utf8' }))) ||
    null,
  hasProcessGroups: true,
  signal: (pid, scope, signal) => void orNull(() => process.kill(scope === 'group' ? -pid : pid, signal)),
} satisfies Partial<Platform>;

/**
 * Marks every descriptor but the standard three as close-on-exec. Node does that for all that it opens, but not for
 * those of an add-on, and only for the lowest ones that it has inherited. A child still gets what `stdio` gives it.
 */
export function closeOnExec(descriptorDirectory: string): void {
  const { fcntlSync } = fileLocks();
  for (const name of readdirSync(descriptorDirectory)) {
    try {
      if (Number(name) > 2) fcntlSync(Number(name), 'setfd', FD_CLOEXEC);
    } catch (error) {
      // It was closed in the meantime, like the one that read the directory.
      if (errorCode(error) !== 'EBADF') throw error;
    }
  }
}

export function orNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
