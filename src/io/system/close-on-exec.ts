/** Keeps the open files of this process from the programs that it starts. */
import { readdirSync } from 'node:fs';
import { errorCode } from '../../base/index.ts';
import { fileLocks } from './file-locks.ts';

const FD_CLOEXEC = 1;

/**
 * Marks every descriptor but the standard three as close-on-exec. Node does that for all that it opens, but not for
 * those of an add-on, and only for the lowest ones that it has inherited. A child still gets what `stdio` gives it.
 */
export function closeAllOnExec(): void {
  const { fcntlSync } = fileLocks();
  for (const name of readdirSync(process.platform === 'linux' ? '/proc/self/fd' : '/dev/fd')) {
    try {
      if (Number(name) > 2) fcntlSync(Number(name), 'setfd', FD_CLOEXEC);
    } catch (error) {
      // It was closed in the meantime, like the one that read the directory.
      if (errorCode(error) !== 'EBADF') throw error;
    }
  }
}
