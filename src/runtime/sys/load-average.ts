/**
 * The load average of a counter: how fast it rises per minute, averaged over 1, 5 and 15 minutes. Older counts weigh
 * less.
 */

/** By the number of minutes that they cover. */
export type Averages = Readonly<Record<1 | 5 | 15, number>>;

export class LoadAverage {
  #count: number;
  #averages: Averages = { 1: 0, 5: 0, 15: 0 };

  constructor(count = 0) {
    this.#count = count;
  }

  get averages(): Averages {
    return this.#averages;
  }

  /** Updates the averages with the counter's new value, `ms` after the previous one. */
  update(count: number, ms: number): void {
    if (ms <= 0) return;
    const minutes = ms / 60_000;
    const rate = (count - this.#count) / minutes;
    this.#count = count;
    const next = (windowMinutes: keyof Averages): number =>
      rate + Math.exp(-minutes / windowMinutes) * (this.#averages[windowMinutes] - rate);
    this.#averages = { 1: next(1), 5: next(5), 15: next(15) };
  }
}
