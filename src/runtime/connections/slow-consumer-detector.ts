/**
 * Detects a slow consumer that has stopped reading: its backlog is full or holds up other clients, and none of it is sent.
 * A client that still makes progress is not affected.
 */
import type { Cancel, Clock } from '../../base/index.ts';

/** Fewer bytes are no progress. They may be heartbeats. */
const PROGRESS_BYTES = 1024;
/** `onContended` is repeated far more often than this. */
const CONTENDED_MS = 1_000;

export type SlowConsumerDetectorDeps = Readonly<{
  clock: Clock;
  /** `stallTimeout`: maximum time in which none of the backlog is sent. */
  options: Readonly<{ stallTimeout: number }>;
  /** Returns the number of bytes that have left the client's backlog so far. */
  sentBytes: () => number;
  /** Returns how long the client may read nothing instead. */
  workMs: () => number;
  onStall: (ms: number) => void;
}>;

export class SlowConsumerDetector {
  readonly #deps: SlowConsumerDetectorDeps;
  #timer: Cancel | null = null;
  #isBacklogged = false;
  #contendedAt = -Infinity;

  constructor(deps: SlowConsumerDetectorDeps) {
    this.#deps = deps;
  }

  /** Called with whether the client's backlog is full. */
  update(isBacklogged: boolean): void {
    this.#isBacklogged = isBacklogged;
    if (this.#timer === null && isBacklogged) this.#watch();
    else if (this.#timer !== null && !this.#isHolding) this.stop();
  }

  /** Called again and again while other clients wait for the memory of a message for this one. */
  onContended(): void {
    this.#contendedAt = this.#deps.clock.now();
    if (this.#timer === null) this.#watch();
  }

  stop(): void {
    this.#timer?.();
    this.#timer = null;
  }

  get #isHolding(): boolean {
    return this.#isBacklogged || this.#deps.clock.now() - this.#contendedAt < CONTENDED_MS;
  }

  #watch(stalledMs = 0): void {
    const { clock, options, sentBytes, workMs, onStall } = this.#deps;
    const ms = options.stallTimeout;
    const before = sentBytes();
    this.#timer = clock.after(ms, () => {
      this.#timer = null;
      if (!this.#isHolding) return;
      if (sentBytes() >= before + (this.#isBacklogged ? 1 : PROGRESS_BYTES)) this.#watch();
      else if (stalledMs + ms < workMs()) this.#watch(stalledMs + ms);
      else onStall(stalledMs + ms);
    });
  }
}
