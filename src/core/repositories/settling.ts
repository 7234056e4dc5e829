/**
 * Debounces changes: they are complete once they have stayed the same for a while. This includes removals, because
 * many programs save a file by removing the old one first. Changes made together are published together.
 */
import type { Difference } from './differences.ts';
import type { Steps } from './steps.ts';

/**
 * Factor for the waiting time after which the other changes are published without a file that keeps changing.
 */
const PATIENCE = 10;

export class Settling {
  readonly #stillMs: number;
  #since = new Map<string, Readonly<{ print: string; at: number }>>();
  #first: number | null = null;
  /** Time until the last of the given changes is complete, if nothing else changes. */
  restMs = 0;
  /** True if a file has kept changing for too long. The other changes are returned without it. */
  isOverdue = false;

  constructor(stillMs: number) {
    this.#stillMs = stillMs;
  }

  /**
   * Returns the changes to publish now, or none while others are still in progress. `now`: from a monotonic
   * clock.
   */
  *finished(changes: readonly Difference[], now: number): Steps<readonly Difference[]> {
    const since = new Map<string, Readonly<{ print: string; at: number }>>();
    const still: Difference[] = [];
    this.restMs = 0;
    for (const change of changes) {
      yield;
      const { path, seen } = change;
      const print = seen === null ? '' : `${seen.print} ${seen.rights}`;
      const known = this.#since.get(path);
      const one = known?.print === print ? known : { print, at: now };
      since.set(path, one);
      this.restMs = Math.max(this.restMs, one.at + this.#stillMs - now);
      if (now - one.at >= this.#stillMs) still.push(change);
    }
    this.#since = since;
    if (changes.length === 0) this.#first = null;
    else this.#first ??= now;
    this.isOverdue = this.#first !== null && now - this.#first >= PATIENCE * this.#stillMs;
    return still.length === changes.length || this.isOverdue ? still : [];
  }

  /** Call this when the returned changes have been published. */
  taken(): void {
    this.#first = null;
  }
}
