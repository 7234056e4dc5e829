/**
 * Checks whether a program still has a file open for writing. The kernel knows this for its own disks, and
 * reveals it to the file's owner and root: it grants them a read lease only if there is no writer. The lease
 * is released immediately, so nothing ever waits for it.
 */
import { close, constants, open } from 'node:fs';
import { promisify } from 'node:util';
import { errorCode } from '../../base/index.ts';
import { fileLocks } from './fs-ext.ts';
import { kindAt } from './linux-mounts.ts';

const READ = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
/** Commands of fcntl(2), with their numbers on Linux. */
const [F_SETSIG, F_SETLEASE] = [10, 1024];
const [READ_LEASE, NO_LEASE] = [0, 2];
/**
 * A program may open the file at that very moment. The kernel then sends a signal, which by default ends the
 * process. This one is ignored instead.
 */
const SIGURG = 23;

/** Also false if this is unknown. */
export async function isBeingWritten(path: string | Buffer): Promise<boolean> {
  let file: number;
  try {
    // File servers decide themselves whether to grant a lease, which says nothing about writers.
    if (['nfs', 'smb'].includes(await kindAt(path))) return false;
    file = await promisify(open)(path, READ);
  } catch {
    return false;
  }
  try {
    const { fcntlSync } = fileLocks();
    fcntlSync(file, F_SETSIG, SIGURG);
    fcntlSync(file, F_SETLEASE, READ_LEASE);
    fcntlSync(file, F_SETLEASE, NO_LEASE);
    return false;
  } catch (error) {
    return errorCode(error) === 'EAGAIN';
  } finally {
    await promisify(close)(file);
  }
}
