/** The loop that all monitors share. */
import { turnsOf, type Cancel, type Clock, type SlicedWork } from '../../base/index.ts';

export const POLL_MS = 10_000;

export abstract class Monitor {
  readonly #clock: Clock;
  readonly #firstMs: number;
  #cancel: Cancel | null = null;

  /** `firstMs`: the pause before the first poll. */
  constructor(clock: Clock, firstMs = POLL_MS) {
    this.#clock = clock;
    this.#firstMs = firstMs;
  }

  /** Most monitors run while their server is active, so call this after every step of the pair. */
  update(shouldRun: boolean): void {
    if (shouldRun === this.isRunning) return;
    this.#cancel?.();
    this.#cancel = shouldRun ? turnsOf(this.#clock).repeat(this.#firstMs, () => this.poll()) : null;
    this.reset();
  }

  protected get isRunning(): boolean {
    return this.#cancel !== null;
  }

  /** Called when it has started or stopped. */
  protected abstract reset(): void;
  /** Returns the pause before the next poll. */
  protected abstract poll(): SlicedWork<number>;
}
