/** A limit for a total that takes long to count. It counts again only when what it has admitted may have reached it. */
import type { Clock } from '../../base/index.ts';

/** At the limit, a count is used for this long. */
const COUNT_MS = 50;

export class TotalLimit {
  readonly #max: number;
  readonly #clock: Clock;
  readonly #count: () => number;
  /** The last count, and everything that was admitted since. */
  #atMost = Infinity;
  #countedAt = -Infinity;

  constructor(max: number, clock: Clock, count: () => number) {
    this.#max = max;
    this.#clock = clock;
    this.#count = count;
  }

  /** Returns true if the total may grow by this much. */
  admit(size: number): boolean {
    if (this.#atMost + size > this.#max && this.#clock.now() - this.#countedAt >= COUNT_MS) {
      this.#atMost = this.#count();
      this.#countedAt = this.#clock.now();
    }
    if (this.#atMost + size > this.#max) return false;
    this.#atMost += size;
    return true;
  }

  /** Call this when the total may have grown in another way. */
  forget(): void {
    this.#atMost = Infinity;
    this.#countedAt = -Infinity;
  }
}
