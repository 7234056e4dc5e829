/**
 * A semaphore that limits how many slow hashes run at a time, for all callers together. Waiting callers get a slot in
 * turn.
 */

/** Each hash keeps a CPU busy for a tenth of a second. */
const SLOTS = 2;

export class HashSemaphore {
  #free = SLOTS;
  /** In the order in which they started to wait. */
  readonly #waiting = new Set<() => void>();

  /** Takes a slot. If none is free, returns false, and calls `onFree` once when one is. */
  tryAcquire(onFree: () => void): boolean {
    if (this.#free === 0) {
      this.#waiting.add(onFree);
      return false;
    }
    this.#free -= 1;
    return true;
  }

  release(): void {
    this.#free += 1;
    for (const onFree of this.#waiting) {
      if (this.#free === 0) return;
      this.#waiting.delete(onFree);
      onFree();
    }
  }
}
