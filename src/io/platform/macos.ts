/** macOS. This was written from its manuals, and has never run there. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { UnsupportedError } from './errors.ts';
import { UNKNOWN_MOUNT, type Platform } from './platform.ts';
import { closeOnExec, posix } from './posix.ts';

/** Node would cut a longer path without an error. */
const SOCKET_BYTES_MAX = 103;

export const macos: Platform = {
  ...posix,
  name: 'macOS',
  unsupported: ['remoteLock', 'remoteData', 'services', 'members', 'addresses', 'failureDrills'],
  caveat:
    'Lockstep is untested on this system, and promises nothing after a power cut. Production servers run on Linux',
  // O_DSYNC leaves the data in the drive's cache. Node's `datasync` empties it, with F_FULLFSYNC.
  syncFlags: null,
  directFlag: null,
  isBeingWritten: () => Promise.resolve(false),
  hasKernelTables: false,
  // With -l, df prints a line below its heading only for a local file system.
  mountOf: (directory) =>
    promisify(execFile)('/bin/df', ['-l', '--', directory], { timeout: 5_000 }).then(
      ({ stdout }) => (stdout.trim().includes('\n') ? { kind: 'local', localLocks: null } : UNKNOWN_MOUNT),
      () => UNKNOWN_MOUNT,
    ),
  socketAddress: (directory, _fd, name) => {
    const path = join(directory, name);
    if (Buffer.byteLength(path) > SOCKET_BYTES_MAX)
      throw new UnsupportedError('macOS', 'longSocketPaths', directory);
    return path;
  },
  lookupHints: 0,
  closeAllOnExec: () => closeOnExec('/dev/fd'),
  hasOpen: () => null,
  mappedBytes: () => 0,
  unreclaimableBytes: () => null,
  allocator: () => null,
  groupMemory: () => null,
  runnableMs: () => null,
};
