/**
 * Removes expired retained messages from the state. Clients no longer get them anyway. It checks only a few
 * at a time, so that even a million cause no delay, and does nothing if no message expires.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import type { Op } from '../../core/broker/index.ts';

/** Checks a million messages that can expire within two minutes. */
const [COUNT, INTERVAL_MS] = [10_000, 1_000] as const;

export type RetainedSweepDeps = Readonly<{
  clock: Clock;
  /** Returns the pair time (ms). */
  now: () => number;
  /** Returns true if there are retained messages that expire. */
  isNeeded: () => boolean;
  /** `Broker.expiredRetained`. */
  expired: (now: number, count: number) => readonly string[];
  /** Returns true while nothing may be proposed. */
  isThrottling: () => boolean;
  /** Calls `done` when it is committed. */
  propose: (op: Op, done: () => void) => void;
}>;

export class RetainedSweep {
  readonly #deps: RetainedSweepDeps;
  #cancel: Cancel | null = null;
  #isRunning = false;

  constructor(deps: RetainedSweepDeps) {
    this.#deps = deps;
  }

  /** Called after every entry. Starts a check if there is something to do and none is in progress. */
  check(): void {
    if (this.#isRunning || !this.#deps.isNeeded()) return;
    this.#isRunning = true;
    this.#wait();
  }

  /** This server is no longer active. */
  clear(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#isRunning = false;
  }

  #wait(): void {
    this.#cancel = this.#deps.clock.after(INTERVAL_MS, () => this.#sweep());
  }

  /** Continue only after the commit. Otherwise the same messages would be found again. */
  #sweep(): void {
    const { now, isNeeded, expired, isThrottling, propose } = this.#deps;
    if (!isNeeded()) return this.clear();
    const at = now();
    const addresses = isThrottling() ? [] : expired(at, COUNT);
    if (addresses.length === 0) this.#wait();
    else propose({ type: 'dropRetained', addresses, at }, () => this.#wait());
  }
}
