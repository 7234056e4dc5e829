/**
 * The store's local lock, which allows only one keeper for each store. A keeper holds it until its process is gone
 * from the kernel, even if that process is stuck on a share that hangs.
 * Source: PROTOCOL.md §2 Keeper; REASONS.md A13, B11.
 */
import { constants } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { errorCode, nullIfMissing } from '../../base/index.ts';
import { platform } from '../platform/index.ts';
import { arbitrationErrors, ShareError } from './errors.ts';

const POLL_MS = 5;

export class StoreLock {
  readonly #directory: string;
  #held: FileHandle | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Takes the lock, unless this process has it already. Tries for `waitMs`, then rejects with an error that
   * names the process that holds it.
   */
  async take(waitMs: number): Promise<void> {
    if (this.#held !== null) return;
    const file = await this.#open();
    const until = performance.now() + waitMs;
    while (!(await platform.tryLock(file.fd))) {
      if (performance.now() >= until) {
        const holder = await file.readFile('utf8');
        await file.close();
        const pid = holder.trim() === '' ? 'unknown' : holder.trim();
        throw new ShareError(
          'LS_LOCK_STORE_HELD',
          arbitrationErrors.LS_LOCK_STORE_HELD(this.#directory, pid),
        );
      }
      await pause(POLL_MS);
    }
    // The file stays open for the lifetime of this process. The PID in it is only informational.
    this.#held = file;
    await file.truncate(0);
    await file.write(`${process.pid.toString()}\n`, 0);
  }

  /** Releases the lock in a process that keeps running. Otherwise the end of the process releases it. */
  async release(): Promise<void> {
    const held = this.#held;
    this.#held = null;
    await held?.close();
  }

  async #open(): Promise<FileHandle> {
    const path = join(this.#directory, 'keeper.lock');
    try {
      // On a frozen file system, O_CREAT would hang before the lock is tried, in one new keeper after the other.
      const existing = await platform.open(path, constants.O_RDWR, 0o600).catch(nullIfMissing);
      return existing ?? (await platform.open(path, constants.O_RDWR | constants.O_CREAT, 0o600));
    } catch (error) {
      const why = errorCode(error) ?? String(error);
      throw new ShareError('LS_LOCK_STORE', arbitrationErrors.LS_LOCK_STORE(path, why));
    }
  }
}
