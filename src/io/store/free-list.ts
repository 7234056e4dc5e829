/**
 * Decides how much of its list of free pages LMDB loads. The library checks everything it has loaded at each commit.
 * While a long backlog is delivered, the free space falls into thousands of pieces, and the check takes several times
 * as long as the rest of a checkpoint. With a short list, LMDB may overlook free space and extend the file instead. So
 * the list is short only while the state shrinks, because recently freed pages then cover the new writes.
 */

/** Limits in entries of the list. LMDB's types don't include these options. Its defaults are 100 times as high. */
export const SHORT_FREE_LIST = { maxFreeSpaceToLoad: 500, maxFreeSpaceToRetain: 750 };

/** A smaller change of the state's size counts as neither shrinking nor growing. */
const CHANGE_BYTES = 16 * 1024 * 1024;
/** The list is long if the disk has less free space, because a checkpoint may then need the space within the file. */
const DISK_BYTES_MIN = 1024 * 1024 * 1024;

/** In bytes: the pages in use, and all pages of the file. */
export type LmdbSizes = Readonly<{ used: number; file: number }>;

export class FreeList {
  #isShrinking = false;
  /** The lowest value of `used` while the state shrinks, and otherwise the highest. */
  #extreme = 0;
  #file = 0;
  /** Doubles whenever a short list has extended the file, so that this can't happen again and again. */
  #shrinkMin = CHANGE_BYTES;

  /** Returns true if the next transaction should use a short list. */
  mayBeShort(diskFreeBytes: number): boolean {
    return this.#isShrinking && diskFreeBytes >= DISK_BYTES_MIN;
  }

  /** Call this after each transaction. `isListSuspect`: if it has extended the file, a short list may be the cause. */
  written({ used, file }: LmdbSizes, isListSuspect: boolean): void {
    const wasShrinking = this.#isShrinking;
    const isExtended = file > this.#file;
    this.#file = file;
    if (isExtended && isListSuspect) this.#shrinkMin *= 2;
    this.#isShrinking = wasShrinking
      ? !isExtended && used < this.#extreme + CHANGE_BYTES
      : used <= this.#extreme - this.#shrinkMin;
    if (this.#isShrinking !== wasShrinking) this.#extreme = used;
    else this.#extreme = wasShrinking ? Math.min(this.#extreme, used) : Math.max(this.#extreme, used);
  }
}
