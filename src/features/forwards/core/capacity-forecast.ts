/** Forecasts how long the capacity of a queue lasts if the other system stays unavailable. */

const MINUTE_MS = 60_000;
/** A queue is expected to grow at the higher of its rates in the last ten minutes and in the last day. */
const SPANS_MS = [10 * MINUTE_MS, 1440 * MINUTE_MS] as const;

export class CapacityForecast {
  /** The total number of messages added to the queue, sampled once a minute, oldest first. */
  #counts: Readonly<{ at: number; messages: number }>[] = [];

  /** Call this at least once a minute. `messages`: the total number added to the queue so far. */
  count(now: number, messages: number): void {
    const last = this.#counts.at(-1);
    if (last !== undefined && now - last.at < MINUTE_MS) return;
    this.#counts.push({ at: now, messages });
    while (now - (this.#counts[0]?.at ?? now) > SPANS_MS[1]) this.#counts.shift();
  }

  /**
   * Returns the time until this many more messages have arrived; null if none are arriving, or if it is not known
   * yet.
   */
  timeLeftMs(now: number, messages: number): number | null {
    const last = this.#counts.at(-1);
    const times = SPANS_MS.flatMap((span) => {
      const first = this.#counts.find(({ at }) => now - at <= span);
      if (first === undefined || last === undefined || last.messages === first.messages) return [];
      return [(messages / (last.messages - first.messages)) * (last.at - first.at)];
    });
    return times.length === 0 ? null : Math.max(0, Math.min(...times));
  }
}
