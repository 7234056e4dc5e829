/** The loop that all monitors share. */
import { turnsOf, type Cancel, type Clock, type SlicedWork } from '../../base/index.ts';
import type { CheckGuard } from './check-guard.ts';

export const POLL_MS = 10_000;

export type MonitorDeps = Readonly<{ clock: Clock; guard: Pick<CheckGuard, 'fail' | 'clear'> }>;

export abstract class Monitor {
  readonly #deps: MonitorDeps;
  readonly #name: string;
  readonly #firstMs: number;
  #cancel: Cancel | null = null;

  /** `name`: what it checks. `firstMs`: the pause before the first poll. */
  constructor(deps: MonitorDeps, name: string, firstMs = POLL_MS) {
    this.#deps = deps;
    this.#name = name;
    this.#firstMs = firstMs;
  }

  /** Most monitors run while their server is active, so call this after every step of the pair. */
  update(shouldRun: boolean): void {
    if (shouldRun === this.isRunning) return;
    this.#cancel?.();
    const { clock, guard } = this.#deps;
    this.#cancel = shouldRun ? turnsOf(clock).repeat(this.#firstMs, () => this.#guardedPoll()) : null;
    try {
      this.reset();
      guard.clear(this.#name);
    } catch (failure) {
      guard.fail(this.#name, failure);
    }
  }

  *#guardedPoll(): SlicedWork<number> {
    try {
      const pauseMs = yield* this.poll();
      this.#deps.guard.clear(this.#name);
      return pauseMs;
    } catch (failure) {
      this.#deps.guard.fail(this.#name, failure);
      return POLL_MS;
    }
  }

  protected get isRunning(): boolean {
    return this.#cancel !== null;
  }

  /** Called when it has started or stopped. */
  protected abstract reset(): void;
  /** Returns the pause before the next poll. */
  protected abstract poll(): SlicedWork<number>;
}
