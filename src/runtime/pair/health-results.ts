/** Stores the result of the last health check for each need of this server. Source: core/pair/health.ts. */
import type { Clock } from '../../base/index.ts';
import {
  FOUND_WHOLE,
  type UnmetNeed,
  type HealthCheck,
  type Need,
  type CheckResult,
} from '../../core/pair/index.ts';

export class HealthResults {
  /** Set while the peer reports damage, once a check has found this store whole (rule Repair). */
  isFoundWhole = false;
  readonly #checks = new Map<Need, HealthCheck>();
  readonly #clock: Clock;
  readonly #changed: () => void;
  #lacks: readonly UnmetNeed[] = [];
  #has: readonly Need[] = [];

  /** `changed`: called if this server starts or stops missing something. */
  constructor(clock: Clock, changed: () => void) {
    this.#clock = clock;
    this.#changed = changed;
  }

  /** Replaces the previous result for the same need. */
  record(need: Need, result: CheckResult): void {
    const previous = this.#checks.get(need);
    this.#checks.set(need, { need, at: this.#clock.wall(), ...result });
    this.#summarise(previous?.isMet === false, result.isMet === false);
  }

  /** Removes a need that can't be checked any more. */
  forget(need: Need): void {
    const previous = this.#checks.get(need);
    if (this.#checks.delete(need)) this.#summarise(previous?.isMet === false, false);
  }

  #summarise(wasUnmet: boolean, isUnmet: boolean): void {
    this.#lacks = this.all()
      .filter(({ isMet }) => isMet === false)
      .map(({ need, why, remedy }) => ({ need, why, remedy }));
    this.#has = this.all()
      .filter(({ isMet, isScant }) => isMet === true && isScant !== true)
      .map((check) => check.need);
    if (wasUnmet !== isUnmet) this.#changed();
  }

  all(): readonly HealthCheck[] {
    return [...this.#checks.values()];
  }

  at(need: Need): HealthCheck | null {
    return this.#checks.get(need) ?? null;
  }

  /** The needs that are not met. Every beat reports them to the peer. */
  get lacks(): readonly UnmetNeed[] {
    return this.#lacks;
  }

  /** The needs that are met with something to spare. Every beat reports them too. */
  get has(): readonly string[] {
    return this.isFoundWhole ? [...this.#has, FOUND_WHOLE] : this.#has;
  }
}
