/** Linux, the platform for production. */
import { controlGroupMemory, processMemory } from './linux-memory.ts';
import { glibcAllocator } from './linux-allocator.ts';
import { constants, existsSync, readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { isBeingWritten } from './linux-leases.ts';
import { mountOf } from './linux-mounts.ts';
import type { Platform } from './platform.ts';
import { closeOnExec, orNull, posix } from './posix.ts';

const AI_ADDRCONFIG = 0x20;

export const linux: Platform = {
  ...posix,
  name: 'Linux',
  unsupported: [],
  caveat: null,
  // These take one trip to a worker thread and back instead of two.
  syncFlags: { data: constants.O_DSYNC, all: constants.O_SYNC },
  directFlag: constants.O_DIRECT,
  isBeingWritten,
  hasKernelTables: true,
  mountOf,
  // The path of a socket may have only 107 bytes. The open directory gives a short one.
  socketAddress: (directory, fd, name) =>
    join(existsSync(`/proc/self/fd/${fd}`) ? `/proc/self/fd/${fd}` : directory, name),
  lookupHints: AI_ADDRCONFIG,
  closeAllOnExec: () => closeOnExec('/proc/self/fd'),
  commandOf: (pid) =>
    existsSync('/proc/self')
      ? (orNull(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8'))?.replaceAll('\0', ' ') ?? '')
      : posix.commandOf(pid),
  parentOf: (pid) =>
    Number(orNull(() => /^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1])) || null,
  hasOpen: (pid, file) =>
    (orNull(() => readdirSync(`/proc/${pid}/fd`)) ?? []).some(
      (fd) => orNull(() => readlinkSync(`/proc/${pid}/fd/${fd}`) === realpathSync(file)) === true,
    ),
  // This includes about 45 MiB of Node's own.
  mappedBytes: () =>
    Number(/^RssFile:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0) * 1024,
  unreclaimableBytes: () => processMemory(),
  allocator: glibcAllocator,
  groupMemory: () => controlGroupMemory(),
  runnableMs: () => {
    try {
      const [running = 0, waiting = 0] = readFileSync('/proc/thread-self/schedstat', 'latin1')
        .split(' ')
        .map(Number);
      // A kernel without these statistics reports zeros.
      return running > 0 ? (running + waiting) / 1e6 : null;
    } catch {
      return null;
    }
  },
};
