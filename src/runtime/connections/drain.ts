/**
 * Drains the connections before a switchover, in two phases. First the plugins finish what they have sent, while
 * clients are still served. Then nothing more is accepted, and everything that was accepted is committed and answered.
 * A drain can be ended in either phase. Source: PROTOCOL.md, REASONS.md E5.
 */
import type { Clock } from '../../base/index.ts';
import { withTimeout } from '../../ports/index.ts';

/** Maximum time for plugins to finish. */
const FINISH_MS_MAX = 1_000;

export type DrainDeps = Readonly<{
  clock: Clock;
  drainPlugins(): readonly Promise<void>[];
  /** Called when the second phase begins. */
  stopAccepting(): void;
  /** Returns true if everything that was accepted is committed and answered. */
  isSettled(): boolean;
}>;

export class Drain {
  readonly #deps: DrainDeps;
  #phase: 'none' | 'plugins' | 'clients' = 'none';
  /** Counts the drains that have ended, so that one that was ended never begins its second phase. */
  #ended = 0;
  #waiting: (() => void)[] = [];

  constructor(deps: DrainDeps) {
    this.#deps = deps;
  }

  /** True in both phases, and until `end`. */
  get hasBegun(): boolean {
    return this.#phase !== 'none';
  }

  /** True from the second phase on, when nothing may be accepted or proposed. */
  get isDraining(): boolean {
    return this.#phase === 'clients';
  }

  /** Resolves when the connections are drained, or at `end`. */
  begin(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push(resolve);
      if (this.hasBegun) this.check();
      else this.#run().catch(reject);
    });
  }

  /** Call this whenever `isSettled` may have become true. */
  check(): void {
    if (this.isDraining && this.#deps.isSettled()) this.#resolve();
  }

  end(): void {
    this.#phase = 'none';
    this.#ended += 1;
    this.#resolve();
  }

  async #run(): Promise<void> {
    const ended = this.#ended;
    this.#phase = 'plugins';
    const finishing = this.#deps.drainPlugins();
    if (finishing.length > 0) {
      await withTimeout(this.#deps.clock, FINISH_MS_MAX, Promise.all(finishing));
      if (ended !== this.#ended) return;
    }
    this.#phase = 'clients';
    this.#deps.stopAccepting();
    this.check();
  }

  #resolve(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
