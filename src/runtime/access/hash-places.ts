/**
 * A semaphore that limits how many slow hashes run at a time, for all callers together. Waiting callers get a slot in
 * turn.
 */

/** Each hash keeps a CPU busy for a tenth of a second. */
const PLACES = 2;

export class HashPlaces {
  #free = PLACES;
  /** In the order in which they started to wait. */
  readonly #waiting = new Set<() => void>();

  /** Takes a slot. If none is free, returns false, and calls `onFree` once when one is. */
  take(freed: () => void): boolean {
    if (this.#free === 0) {
      this.#waiting.add(freed);
      return false;
    }
    this.#free -= 1;
    return true;
  }

  give(): void {
    this.#free += 1;
    for (const freed of this.#waiting) {
      if (this.#free === 0) return;
      this.#waiting.delete(freed);
      freed();
    }
  }
}
