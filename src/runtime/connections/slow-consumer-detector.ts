/**
 * Detects a slow consumer that has stopped reading: its backlog is full, and none of it is sent. A client that still
 * makes progress is not affected.
 */
import type { Cancel, Clock } from '../../base/index.ts';

export type SlowConsumerDetectorDeps = Readonly<{
  clock: Clock;
  /** `stallTimeout`: maximum time in which none of the backlog is sent. */
  options: Readonly<{ stallTimeout: number }>;
  /** Returns the size of the client's backlog in bytes. */
  backlog: () => number;
  onStall: (ms: number) => void;
}>;

export class SlowConsumerDetector {
  readonly #deps: SlowConsumerDetectorDeps;
  #timer: Cancel | null = null;

  constructor(deps: SlowConsumerDetectorDeps) {
    this.#deps = deps;
  }

  /** Called with whether the client's backlog is full. */
  update(isBacklogged: boolean): void {
    if (!isBacklogged) this.stop();
    else if (this.#timer === null) this.#watch();
  }

  stop(): void {
    this.#timer?.();
    this.#timer = null;
  }

  #watch(): void {
    const { clock, options, backlog, onStall } = this.#deps;
    const ms = options.stallTimeout;
    const before = backlog();
    this.#timer = clock.after(ms, () => {
      this.#timer = null;
      if (backlog() < before) this.#watch();
      else onStall(ms);
    });
  }
}
