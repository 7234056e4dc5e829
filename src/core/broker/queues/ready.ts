/** The members that are ready: they have something new to deliver. */
import type { Taker } from './taker.ts';

export class Ready {
  #takers: Taker[] = [];

  /** Has no effect if no client is connected. */
  add(taker: Taker): void {
    if (!taker.isAttached || taker.isReady) return;
    taker.isReady = true;
    this.#takers.push(taker);
  }

  /** Returns the members added since the last call. */
  take(): readonly Taker[] {
    if (this.#takers.length === 0) return this.#takers;
    const taken = this.#takers;
    this.#takers = [];
    for (const taker of taken) taker.isReady = false;
    return taken;
  }
}
