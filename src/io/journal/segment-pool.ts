/**
 * A pool of prepared files for the next segments. All their blocks are already written, so an append overwrites them
 * and does not grow a file, which takes half the time on a fast disk. Used segments become prepared files. If
 * there is none, a file is filled with zeros in the background; if it is not ready in time, the segment grows
 * as it is written. Filling every file with zeros would double the disk writes under load.
 * Source: PROTOCOL.md §5; the journal's options.
 */
import { statfs, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { removeUnlessInUse, createDurable, writeAll } from '../platform/index.ts';

/** Number of zeros written at a time, durably. It is small enough not to hold up an append's own sync for long. */
const SLICE_BYTES = 512 * 1024;
/**
 * After each slice, the disk is left to appends for this many times as long as the slice took, up to the
 * limit below.
 */
const REST_PART = 2;
const REST_MS_MAX = 50;
const SLICE = Buffer.alloc(SLICE_BYTES);
const SPARE_NAME = 'spare.new';

/** Largest part of the free disk space that a spare file may take. Above it, the space is left for data. */
const FREE_PART_MAX = 1 / 4;

/** Maximum number of spare files. A checkpoint may release two segments at the same time. */
const READY_MAX = 2;

/**
 * A file of about full size, whose blocks the file system has already allocated. Its content is meaningless.
 * `handle`: from `openDurable`.
 */
export type PreparedFile = Readonly<{ path: string; handle: FileHandle }>;

export class SegmentPool {
  readonly #path: string;
  readonly #size: number;
  #ready: PreparedFile[] = [];
  #preparing: Promise<void> | null = null;
  #isClosed = false;
  /** Settles after the last `clear`. Until then nothing is prepared, because `clear` may remove the same path. */
  #clearing: Promise<void> | null = null;

  constructor(directory: string, size: number) {
    this.#path = join(directory, SPARE_NAME);
    this.#size = size;
  }

  /**
   * Starts to prepare a file, unless one is ready or in progress. Never fails: without a spare file, segments
   * grow as they are written. `need`: the part of the file that should be ready by now for it to be finished
   * in time.
   */
  prepare(need: () => number): void {
    if (this.#ready.length > 0 || this.#preparing !== null || this.#clearing !== null || this.#isClosed)
      return;
    this.#preparing = this.#prepare(need).finally(() => {
      this.#preparing = null;
    });
  }

  get hasCapacity(): boolean {
    return this.#ready.length < READY_MAX && !this.#isClosed;
  }

  /** Adds a file that nothing else needs. */
  add(file: PreparedFile): void {
    this.#ready.push(file);
  }

  /** Returns a prepared file, which then belongs to the caller; null if none is ready. */
  take(): PreparedFile | null {
    return this.#ready.shift() ?? null;
  }

  /** Fulfils when the preparation in progress is finished. */
  async settled(): Promise<void> {
    await this.#preparing;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.clear();
  }

  /** Removes the spare files, including one in progress, so that the disk gets their space back. */
  clear(): Promise<void> {
    const clearing = Promise.allSettled([this.#clearing, this.#preparing])
      .then(() => this.#removeReady())
      .finally(() => {
        if (this.#clearing === clearing) this.#clearing = null;
      });
    return (this.#clearing = clearing);
  }

  async #removeReady(): Promise<void> {
    for (const { path, handle } of this.#ready.splice(0)) {
      await handle.close();
      await removeUnlessInUse(path);
    }
  }

  async #prepare(need: () => number): Promise<void> {
    let handle: FileHandle | null = null;
    try {
      const { bavail, bsize } = await statfs(dirname(this.#path));
      if (this.#size > FREE_PART_MAX * bavail * bsize) return;
      handle = await createDurable(this.#path);
      let at = 0;
      // Stops if another file was added in the meantime.
      for (; at < this.#size && this.#clearing === null && this.#ready.length === 0; at += SLICE_BYTES) {
        const began = performance.now();
        await writeAll(handle, [SLICE.subarray(0, Math.min(SLICE_BYTES, this.#size - at))], at);
        if ((at + SLICE_BYTES) / this.#size < need()) continue;
        await pause(Math.min(REST_MS_MAX, REST_PART * (performance.now() - began)));
      }
      if (at >= this.#size) return this.add({ path: this.#path, handle });
      await handle.close();
      await removeUnlessInUse(this.#path);
    } catch {
      // A full disk will be reported by the next append. Here it only means that there is no spare file.
      await handle?.close().catch(() => undefined);
      await removeUnlessInUse(this.#path).catch(() => undefined);
    }
  }
}
