/** The rate limit of a forward: limits the number of messages or bytes in any second. */

/** Sent within a few milliseconds. `from`, `to`: as in `Clock.now`. */
type Bucket = { readonly from: number; to: number; count: number };

const SECOND_MS = 1_000;
/** Messages within this time share an entry, so that the list stays short. */
const BUCKET_MS = 10;

export class RateLimiter {
  readonly #max: number;
  /** In the last second, oldest first. */
  #sent: Bucket[] = [];

  /** `max`: 0 for no limit. */
  constructor(max: number) {
    this.#max = max;
  }

  /** How many messages may be sent now. */
  allowance(now: number): number {
    if (this.#max === 0) return Infinity;
    this.#sent = this.#sent.filter(({ to }) => to > now - SECOND_MS);
    return this.#max - this.#sent.reduce((sum, { count }) => sum + count, 0);
  }

  /** True if this much may be sent now. More than the limit may be sent after a second of rest. */
  allows(now: number, count: number): boolean {
    return this.allowance(now) >= Math.min(count, this.#max);
  }

  /** Time until more messages may be sent. */
  waitMs(now: number): number {
    const [oldest] = this.#sent;
    return oldest === undefined ? 0 : oldest.to + SECOND_MS - now;
  }

  sent(now: number, count: number): void {
    if (this.#max === 0) return;
    const last = this.#sent.at(-1);
    if (last === undefined || now - last.from >= BUCKET_MS) this.#sent.push({ from: now, to: now, count });
    else {
      last.to = now;
      last.count += count;
    }
  }
}
