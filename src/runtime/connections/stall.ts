/**
 * Detects a slow consumer that has stopped reading: its backlog is full, and none of it is sent. A client that still
 * makes progress is not affected.
 */
import type { Cancel, Clock } from '../../base/index.ts';

export type StallParts = Readonly<{
  clock: Clock;
  /** Maximum time in which none of the backlog is sent. */
  ms: number;
  /** Returns the size of the client's backlog in bytes. */
  backlog: () => number;
  stalled: (ms: number) => void;
}>;

export class Stall {
  readonly #parts: StallParts;
  #timer: Cancel | null = null;

  constructor(parts: StallParts) {
    this.#parts = parts;
  }

  /** Called with whether the client's backlog is full. */
  see(isBacklogged: boolean): void {
    if (!isBacklogged) this.stop();
    else if (this.#timer === null) this.#watch();
  }

  stop(): void {
    this.#timer?.();
    this.#timer = null;
  }

  #watch(): void {
    const { clock, ms, backlog, stalled } = this.#parts;
    const before = backlog();
    this.#timer = clock.after(ms, () => {
      this.#timer = null;
      if (backlog() < before) this.#watch();
      else stalled(ms);
    });
  }
}
