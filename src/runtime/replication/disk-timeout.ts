/**
 * A timeout for this machine's own disk, which counts only the time in which this process was running. After a
 * pause (SIGSTOP, or a suspended virtual machine), timers fire immediately, before the disk's answers are read.
 * The process must not blame the disk for its own pause. Source: PROTOCOL.md §2 Stall.
 */
import type { Clock } from '../../base/index.ts';
import { Deadline } from './deadline.ts';

/**
 * The timeout is split into this many intervals. An interval that ends more than its own length late does not
 * count.
 */
const BEATS = 4;

/** Watches one disk operation at a time. */
export class DiskTimeout {
  readonly #clock: Clock;
  readonly #beatMs: number;
  readonly #beat: Deadline;
  #left = 0;

  /** Calls `onTimeout` once, at or shortly after `ms` milliseconds of waiting. */
  constructor(clock: Clock, ms: number, onTimeout: (why: string) => void) {
    this.#clock = clock;
    this.#beatMs = ms / BEATS;
    this.#beat = new Deadline(clock, (lateMs) => {
      if (lateMs <= this.#beatMs) this.#left -= 1;
      if (this.#left === 0) onTimeout(`the disk has not answered for ${ms} ms`);
      else this.#nextBeat();
    });
  }

  start(): void {
    this.#left = BEATS;
    this.#nextBeat();
  }

  clear(): void {
    this.#beat.clear();
  }

  stop(): void {
    this.#beat.stop();
  }

  #nextBeat(): void {
    this.#beat.set(this.#clock.now() + this.#beatMs);
  }
}
