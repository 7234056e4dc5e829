/** Stores the result of the last health check for each need of this server. Source: core/pair/needs.ts. */
import type { Clock } from '../../base/index.ts';
import type { Lack, Look, Need, Sight } from '../../core/pair/index.ts';

export class Looks {
  readonly #looks = new Map<Need, Look>();
  readonly #clock: Clock;
  readonly #changed: () => void;
  #lacks: readonly Lack[] = [];
  #has: readonly Need[] = [];

  /** `changed`: called if this server starts or stops missing something. */
  constructor(clock: Clock, changed: () => void) {
    this.#clock = clock;
    this.#changed = changed;
  }

  /** Replaces the previous result for the same need. */
  note(need: Need, sight: Sight): void {
    const former = this.#looks.get(need);
    this.#looks.set(need, { need, at: this.#clock.wall(), ...sight });
    this.#sum(former?.isMet === false, sight.isMet === false);
  }

  /** Removes a need that can't be checked any more. */
  forget(need: Need): void {
    const former = this.#looks.get(need);
    if (this.#looks.delete(need)) this.#sum(former?.isMet === false, false);
  }

  #sum(wasLacking: boolean, isLacking: boolean): void {
    this.#lacks = this.all()
      .filter(({ isMet }) => isMet === false)
      .map(({ need, why, remedy }) => ({ need, why, remedy }));
    this.#has = this.all()
      .filter(({ isMet, isScant }) => isMet === true && isScant !== true)
      .map((look) => look.need);
    if (wasLacking !== isLacking) this.#changed();
  }

  all(): readonly Look[] {
    return [...this.#looks.values()];
  }

  at(need: Need): Look | null {
    return this.#looks.get(need) ?? null;
  }

  /** The needs that are not met. Every beat reports them to the peer. */
  get lacks(): readonly Lack[] {
    return this.#lacks;
  }

  /** The needs that are met with something to spare. Every beat reports them too. */
  get has(): readonly Need[] {
    return this.#has;
  }
}
