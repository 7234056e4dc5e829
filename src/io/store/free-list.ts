/**
 * Decides how much of its list of free pages LMDB loads. The library checks everything it has loaded at each commit.
 * While a long backlog is delivered, the free space falls into thousands of pieces, and the check takes several times as
 * long as the rest of a checkpoint. With a short list, LMDB may overlook free space and extend the file instead. So the
 * list is short only while the state shrinks: the pages that were freed last are then enough.
 */

/** Options of LMDB, in entries of the list. Its types don't include them. The defaults are a hundred times as high. */
export const SHORT_FREE_LIST = { maxFreeSpaceToLoad: 500, maxFreeSpaceToRetain: 750 };

/** The state shrinks or grows if its size has changed by this much. */
const CHANGE_BYTES = 16 * 1024 * 1024;
/** With less free space on the disk, a checkpoint may depend on the free space within the file. */
const DISK_BYTES_MIN = 1024 * 1024 * 1024;

/** In bytes: the pages in use, all pages of the file, and the free space on the disk. */
export type Sizes = Readonly<{ used: number; file: number; diskFree: number }>;

export class FreeList {
  #isShort = false;
  /** The most that was in use while the list was long, or the least while it was short. */
  #extreme = 0;
  #file = 0;
  /** Doubles whenever a short list has extended the file, so that this can't happen again and again. */
  #shrinkMin = CHANGE_BYTES;

  /** True if the next transaction should use a short list. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /** Call this after each transaction. */
  written({ used, file, diskFree }: Sizes): void {
    const wasShort = this.#isShort;
    const isExtended = file > this.#file;
    this.#file = file;
    if (wasShort && isExtended) this.#shrinkMin *= 2;
    const isShrinking = wasShort
      ? !isExtended && used < this.#extreme + CHANGE_BYTES
      : used <= this.#extreme - this.#shrinkMin;
    this.#isShort = isShrinking && diskFree >= DISK_BYTES_MIN;
    if (this.#isShort !== wasShort) this.#extreme = used;
    else this.#extreme = wasShort ? Math.min(this.#extreme, used) : Math.max(this.#extreme, used);
  }
}
