/**
 * Debounces changes: they are complete once they have stayed the same for a while. This includes removals, because
 * many programs save a file by removing the old one first. Changes made together are published together.
 */
import type { SlicedWork } from '../../../base/index.ts';
import type { Difference } from './differences.ts';

/**
 * Factor for the waiting time after which the other changes are published without a file that keeps changing.
 */
const MAX_WAIT_FACTOR = 10;

export class ChangeDebouncer {
  readonly #debounceMs: number;
  #since = new Map<string, Readonly<{ print: string; at: number }>>();
  #first: number | null = null;
  #previousStart = 0;
  /** Time until the last of the given changes is complete, if nothing else changes. */
  remainingMs = 0;
  /** True if a file has kept changing for too long. The other changes are returned without it. */
  isOverdue = false;

  constructor(debounceMs: number) {
    this.#debounceMs = debounceMs;
  }

  /**
   * Returns the changes to publish now, or none while others are still in progress. The scan has lasted from `start` to `now`, on a
   * monotonic clock. It may have seen a file at any time in between.
   */
  *stableChanges(
    changes: readonly Difference[],
    now: number,
    start = now,
  ): SlicedWork<readonly Difference[]> {
    const since = new Map<string, Readonly<{ print: string; at: number }>>();
    const stable: Difference[] = [];
    this.remainingMs = 0;
    for (const change of changes) {
      yield;
      const { path, stat } = change;
      const print = stat === null ? '' : `${stat.print} ${stat.rights}`;
      const known = this.#since.get(path);
      const one = known?.print === print ? known : { print, at: now };
      since.set(path, one);
      this.remainingMs = Math.max(this.remainingMs, one.at + this.#debounceMs - now);
      if (start - one.at >= this.#debounceMs) stable.push(change);
      // A new change may be as old as the previous scan.
      if (
        one !== known &&
        this.#previousStart - (this.#first ?? Infinity) >= MAX_WAIT_FACTOR * this.#debounceMs
      )
        this.isOverdue = true;
    }
    this.#since = since;
    this.#previousStart = start;
    if (changes.length === 0) this.reset();
    else this.#first ??= now;
    return stable.length === changes.length || this.isOverdue ? stable : [];
  }

  /** Call this when the returned changes have been published. */
  reset(): void {
    this.isOverdue = false;
    this.#first = null;
  }
}
