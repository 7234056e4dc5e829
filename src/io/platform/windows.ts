/** Windows, for the trial, the commands and the witness. It has no signals between processes, and no socket files. */
import { win32 } from 'node:path';
import { errorCode } from '../../base/index.ts';
import type { Platform } from './platform.ts';
import { userDirectory } from './user-directory.ts';
import { windowsFiles } from './windows-files.ts';
import { windowsShell } from './windows-shell.ts';

const STOP_MESSAGE = 'stop';

export const windows: Platform = {
  ...windowsFiles,
  ...windowsShell,
  name: 'Windows',
  unsupported: [
    'remotePeer',
    'remoteLock',
    'remoteData',
    'services',
    'members',
    'addresses',
    'repositories',
    'scripts',
    'failureDrills',
    'serverFiles',
  ],
  caveat:
    'On Windows, a pair is only a trial: it promises nothing after a power cut. Production servers run on Linux',
  syntax: 'windows',
  recodesPipes: true,
  directories: ({
    LOCALAPPDATA: user = win32.join(userDirectory(), 'AppData', 'Local'),
    ProgramData: machine = 'C:\\ProgramData',
  }) => {
    const below = (base: string) => ({
      config: win32.join(base, 'Lockstep', 'config'),
      state: win32.join(base, 'Lockstep', 'data'),
      // The service and the commands of every user must mean the same directory.
      witness: win32.join(machine, 'Lockstep', 'witness'),
    });
    return { user: below(user), machine: below(machine) };
  },

  socketAddress: (_directory, _fd, name) => `\\\\.\\pipe\\lockstep-${name}`,
  hasSocketFiles: false,
  lookupHints: 0,

  // A child inherits only the handles that were opened for that.
  closeAllOnExec: () => undefined,
  stopChild: (child) => void child.send(STOP_MESSAGE, () => undefined),
  forwardStopRequests: () => {
    const stop = (): void => void process.emit('SIGTERM', 'SIGTERM');
    process.on('SIGBREAK', stop).on('message', (message) => {
      if (message === STOP_MESSAGE) stop();
    });
    // The program that runs the witness as a service closes this pipe.
    if (process.env['LOCKSTEP_STOP_ON_EOF'] === 'yes')
      process.stdin.on('end', stop).on('error', stop).resume().unref();
  },
  terminate: (pid) => void process.kill(pid, 'SIGKILL'),
  commandOf: (pid) => {
    try {
      process.kill(pid, 0);
      return null;
    } catch (error) {
      return errorCode(error) === 'EPERM' ? null : '';
    }
  },
  parentOf: () => null,
  hasProcessGroups: false,
  signal: (pid) => {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // It has ended.
    }
  },
  hasOpen: () => null,
  mappedBytes: () => 0,
  unreclaimableBytes: () => null,
  allocator: () => null,
  groupMemory: () => null,
  runnableMs: () => null,
};
