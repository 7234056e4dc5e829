/** `lock.lck` or a relief file, opened. Source: PROTOCOL.md §1 (on the share). */
import { stat, type FileHandle } from 'node:fs/promises';
import { errorCode } from '../../base/index.ts';
import {
  decodeMark,
  encodeMark,
  highestMark,
  MARK_BYTES,
  type Mark,
  type ShareReading,
} from '../../core/pair/index.ts';
import { closeSoon, platform } from '../platform/index.ts';
import { readUpTo, writeAllAt } from './share-directory.ts';

/** Returns the mark that is being read, or `unreadable` if the disk reports an error. */
export const orUnreadable = (reading: Promise<Mark | null>): Promise<Mark | 'unreadable' | null> =>
  reading.catch((error: unknown) => {
    if (errorCode(error) !== 'EIO') throw error;
    return 'unreadable' as const;
  });

/** Raises the mark of a reading to this one. */
export function withMark(reading: ShareReading, mark: Mark | 'unreadable' | null): ShareReading {
  if (mark !== 'unreadable') return { ...reading, mark: highestMark([reading.mark, mark]) };
  return reading.kind === 'record' ? { ...reading, isMarkUnreadable: true } : reading;
}

/** The lock belongs to this descriptor and ends when it is closed. */
export class LockFile {
  readonly path: string;
  readonly #file: FileHandle;
  #writing: Promise<unknown> = Promise.resolve();

  constructor(path: string, file: FileHandle) {
    this.path = path;
    this.#file = file;
  }

  get fd(): number {
    return this.#file.fd;
  }

  /**
   * Checks whether the path still leads to this file. A lock on a file that the other server can't find does not
   * keep that server out.
   */
  async isInPlace(): Promise<boolean> {
    try {
      const [mine, there] = await Promise.all([
        this.#file.stat({ bigint: true }),
        stat(this.path, { bigint: true }),
      ]);
      return platform.isSameFile(mine, there);
    } catch (error) {
      if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ESTALE') return false;
      throw error;
    }
  }

  /** Reads through the locked descriptor, because SMB refuses any other one while the lock is held. */
  async readMark(): Promise<Mark | null> {
    return decodeMark(await readUpTo(this.#file, MARK_BYTES));
  }

  /**
   * Writes the mark through the locked descriptor; durable on return. If the file server fences, a lost lock
   * shows here.
   */
  async writeMark(mark: Mark): Promise<void> {
    await this.writeMarkUnsynced(mark);
    await this.#file.sync();
  }

  /**
   * A network share is opened with O_DIRECT, so the file server has the mark on return. Writes keep their order,
   * because the mark must never decrease.
   */
  writeMarkUnsynced(mark: Mark): Promise<void> {
    const written = this.#writing.then(() => writeAllAt(this.#file, encodeMark(mark), 0));
    this.#writing = written.catch(() => undefined);
    return written;
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  closeSoon(): void {
    closeSoon(this.#file);
  }
}
