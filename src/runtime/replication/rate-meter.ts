/** A moving average of bytes per second, in which older bytes count exponentially less. */
import type { Clock } from '../../base/index.ts';

export class RateMeter {
  /** The time over which it averages. */
  spanMs: number;
  readonly #clock: Clock;
  readonly #since: number;
  #bytes = 0;
  #at: number;

  constructor(clock: Clock, spanMs: number) {
    this.spanMs = spanMs;
    this.#clock = clock;
    this.#since = this.#at = clock.now();
  }

  add(bytes: number): void {
    const now = this.#clock.now();
    this.#bytes = this.#bytes * this.#weight(now - this.#at) + bytes;
    this.#at = now;
  }

  /** At a steady rate, the bytes of one span. */
  get recentBytes(): number {
    return this.#bytes * this.#weight(this.#clock.now() - this.#at);
  }

  get bytesPerSecond(): number {
    const measuredMs = this.spanMs * (1 - this.#weight(this.#clock.now() - this.#since));
    return (1_000 * this.recentBytes) / Math.max(1, measuredMs);
  }

  #weight(ageMs: number): number {
    return Math.exp(-ageMs / this.spanMs);
  }
}
