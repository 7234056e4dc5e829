/**
 * Monitors the reasons to yield, and requests a switchover if one has lasted long enough. After that, it pauses,
 * whatever the result. An operator's switchover has priority: what this server was missing when an operator moved
 * the service to it is no reason to yield, as long as that lasts. Source: PROTOCOL.md §2 Yield.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import {
  otherServer,
  whyYield,
  YIELD_PAUSE_MS,
  type NeedsReport,
  type ServerName,
} from '../../core/pair/index.ts';

export type YieldingParts = Readonly<{
  clock: Clock;
  me: ServerName;
  /** True if this server is ACTIVE and its passive could take over. */
  mayYield: () => boolean;
  hasPeer: () => boolean;
  own: () => NeedsReport;
  /** Null if there is no peer or it does not report this. */
  peer: () => NeedsReport | null;
  /** Requests a switchover, as an operator would. */
  order: (why: string) => void;
}>;

type Reason = NonNullable<ReturnType<typeof whyYield>>;

export class Yielding {
  readonly #parts: YieldingParts;
  #pending: Readonly<{ need: string; cancel: Cancel }> | null = null;
  #pauseEnds = -Infinity;
  /**
   * What this server was missing when an operator moved the service to it, and is still missing with the same
   * passive.
   */
  #accepted: readonly string[] = [];
  /** The reason given with the last request. */
  #ordered: string | null = null;

  constructor(parts: YieldingParts) {
    this.#parts = parts;
  }

  /** Called after every step of the pair, and whenever the needs of either server change. */
  see(): void {
    const { clock, own, mayYield, hasPeer } = this.#parts;
    const lacking = own().lacks.map(({ need }) => need);
    this.#accepted = hasPeer() ? this.#accepted.filter((need) => lacking.includes(need)) : [];
    const reason = mayYield() ? this.#reason() : null;
    if (reason?.need === this.#pending?.need) return;
    this.stop();
    if (reason === null) return;
    const waitMs = Math.max(reason.afterMs, this.#pauseEnds - clock.now());
    this.#pending = { need: reason.need, cancel: clock.after(waitMs, () => this.#order(reason)) };
  }

  stop(): void {
    this.#pending?.cancel();
    this.#pending = null;
  }

  /** Returns true if this server requested a switchover with this reason. */
  isOwn(why: string): boolean {
    return this.#ordered !== null && why.endsWith(this.#ordered);
  }

  /** The peer has switched over to this server. `yields`: automatically; otherwise because of an operator. */
  takesOver(yields: boolean): void {
    if (yields) this.#pause();
    this.#accepted = yields ? [] : this.#parts.own().lacks.map(({ need }) => need);
  }

  #reason(): Reason | null {
    const { own, peer } = this.#parts;
    const reason = whyYield(own(), peer());
    return reason === null || this.#accepted.includes(reason.need) ? null : reason;
  }

  #order({ why }: Reason): void {
    const { me, order } = this.#parts;
    this.#pending = null;
    this.#pause();
    this.#ordered = `the ${otherServer(me)} is better off than the ${me}: ${why}`;
    order(this.#ordered);
  }

  #pause(): void {
    this.#pauseEnds = this.#parts.clock.now() + YIELD_PAUSE_MS;
  }
}
