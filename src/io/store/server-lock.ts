/**
 * The server lock allows only one server process for each store. It is a kernel lock on `server.lock` that ends with
 * the process. The PID in the file is only informational.
 * Source: PROTOCOL.md §6.
 */
import { constants } from 'node:fs';
import { stat, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { platform } from '../platform/index.ts';
import { StoreError, storeErrors } from './errors.ts';

export class ServerLock {
  readonly #handle: FileHandle;

  private constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  /**
   * Takes the lock without waiting. Rejects with `LS_STORE_BUSY` if another process has it, or if this one
   * has opened the store already.
   */
  static async take(root: string): Promise<ServerLock> {
    const path = join(root, 'server.lock');
    const handle = await platform.open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    try {
      if (!platform.tryLockNow(handle.fd)) {
        const pid = (await handle.readFile('utf8')).trim();
        throw new StoreError('LS_STORE_BUSY', storeErrors.LS_STORE_BUSY(root, pid === '' ? 'unknown' : pid));
      }
      const [held, named] = [await handle.stat(), await stat(path)];
      if (!platform.isSameFile(held, named))
        throw new StoreError('LS_STORE_UNUSABLE', storeErrors.LS_STORE_UNUSABLE(path, 'it was replaced'));
      await handle.truncate(0);
      await handle.write(`${process.pid.toString()}\n`, 0);
      return new ServerLock(handle);
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  async release(): Promise<void> {
    await this.#handle.close();
  }
}
