/**
 * Checks whether the standby could lock its relief file, without locking it. It finds the locks of this machine's
 * programs, and on SMB every lock that forbids reading. Source: PROTOCOL.md §2 Relief, §4.
 */
import { readFile, stat } from 'node:fs/promises';
import { errorCode } from '../../base/index.ts';
import type { Epoch } from '../../core/pair/index.ts';
import { deviceNumbers } from '../platform/index.ts';
import { describeShareError } from './errors.ts';
import type { ShareFiles } from './share-files.ts';

export class ReliefCheck {
  readonly #files: ShareFiles;
  #last: Readonly<{ epoch: Epoch; obstacle: string | null }> | null = null;
  #isRunning = false;

  constructor(files: ShareFiles) {
    this.#files = files;
  }

  /**
   * Returns the result of the previous check, and starts the next. The kernel takes many milliseconds to list its
   * locks, and a claim must not wait for that.
   */
  obstacleOf(epoch: Epoch): string | null {
    if (!this.#isRunning) void this.#run(epoch);
    return this.#last?.epoch === epoch ? this.#last.obstacle : null;
  }

  async #run(epoch: Epoch): Promise<void> {
    const path = this.#files.reliefPath(epoch);
    this.#isRunning = true;
    const obstacle = await this.#isLocked(epoch).then(
      (isLocked) => (isLocked ? `another program has locked ${path}` : null),
      // The next check creates a missing file.
      (error: unknown) => (errorCode(error) === 'ENOENT' ? null : describeShareError(error, path)),
    );
    this.#last = { epoch, obstacle };
    this.#isRunning = false;
  }

  async #isLocked(epoch: Epoch): Promise<boolean> {
    const file = await this.#files.openRelief(epoch);
    if (file === null) return false;
    try {
      await file.readMark();
    } catch (error) {
      if (errorCode(error) === 'EACCES') return true;
      if (errorCode(error) !== 'EIO') throw error;
      // The standby needs no mark there, and the next check creates the file again.
      await this.#files.removeRelief(epoch);
      return false;
    } finally {
      file.closeSoon();
    }
    const { dev, ino } = await stat(file.path, { bigint: true });
    const id = [...deviceNumbers(dev).map((number) => number.toString(16).padStart(2, '0')), ino].join(':');
    // On a local file system, the other kinds don't exclude a `flock`.
    const kinds = this.#files.mount.kind === 'local' ? ['FLOCK'] : ['FLOCK', 'POSIX', 'OFDLCK'];
    const table = await readFile('/proc/locks', 'utf8').catch(() => '');
    return table.split('\n').some((line) => {
      // For example `1: FLOCK ADVISORY READ 812 fe:01:7864 0 EOF`.
      const [, kind = '', , , pid, locked] = line.split(/\s+/);
      return locked === id && kinds.includes(kind) && Number(pid) !== process.pid;
    });
  }
}
