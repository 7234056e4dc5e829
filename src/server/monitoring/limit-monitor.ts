/** Finds the limits of the whole pair that are nearly reached, or that have refused a client. */
import { addToTopN, PAIR_LIMITS, type Clock, type PairLimit, type SlicedWork } from '../../base/index.ts';
import { Monitor, type MonitorDeps } from '../../runtime/monitor/index.ts';
import type { LimitReport } from '../../reports/index.ts';
import { LIMIT_USES, type LimitSources, type Share } from './limit-uses.ts';

const [FIRST_MS, CHECK_MS] = [1_000, 5_000] as const;
/** The parts of a limit at which its report starts, and below which it ends. */
const [NEAR, NO_LONGER_NEAR] = [0.8, 0.75] as const;
/** A refusal counts for this long, unless the limit is raised or a tenth of what was in use is freed. */
const REFUSAL_MS = 600_000;
const FREED = 0.9;
const HOLDERS_MAX = 3;
const NAME_LENGTH_MAX = 100;

type Refusal = Readonly<{ at: number; used: number; max: number }>;

export class LimitMonitor extends Monitor {
  readonly #sources: () => LimitSources;
  readonly #clock: Clock;
  readonly #reports = new Map<PairLimit, LimitReport>();
  readonly #refusals = new Map<PairLimit, Refusal>();

  constructor(sources: () => LimitSources, deps: MonitorDeps) {
    super(deps, 'limits', FIRST_MS);
    this.#sources = sources;
    this.#clock = deps.clock;
  }

  get reports(): readonly LimitReport[] {
    return [...this.#reports.values()];
  }

  protected reset(): void {
    this.#reports.clear();
    this.#refusals.clear();
    this.#sources().broker.refusingLimits.clear();
  }

  protected *poll(): SlicedWork<number> {
    for (const limit of PAIR_LIMITS) {
      const report = yield* this.#reportOf(limit);
      if (report === null) this.#reports.delete(limit);
      else this.#reports.set(limit, report);
    }
    return CHECK_MS;
  }

  *#reportOf(limit: PairLimit): SlicedWork<LimitReport | null> {
    const sources = this.#sources();
    const use = LIMIT_USES[limit](sources);
    const { max, shares } = use;
    const hasRefused = sources.broker.refusingLimits.delete(limit);
    // A limit of 0 turns something off.
    const threshold = max === 0 ? Infinity : max * (this.#reports.has(limit) ? NO_LONGER_NEAR : NEAR);
    if (!hasRefused && !this.#refusals.has(limit) && (use.atMost ?? Infinity) < threshold) return null;
    const counted = use.used === null ? yield* tallyOf(shares()) : null;
    const used = use.used ?? counted?.sum ?? 0;
    if (hasRefused && max > 0) this.#refusals.set(limit, { at: this.#clock.now(), used, max });
    const last = this.#refusals.get(limit);
    const isRefusing =
      last !== undefined &&
      this.#clock.now() - last.at < REFUSAL_MS &&
      max <= last.max &&
      used >= FREED * last.used;
    if (!isRefusing) this.#refusals.delete(limit);
    if (!isRefusing && used < threshold) return null;
    return { limit, used, max, isRefusing, holders: (counted ?? (yield* tallyOf(shares()))).holders };
  }
}

function* tallyOf(shares: Iterable<Share>): SlicedWork<Pick<LimitReport, 'holders'> & { sum: number }> {
  const amounts = new Map<string, number>();
  for (const [holder, amount] of shares) {
    if (amount > 0) amounts.set(holder, (amounts.get(holder) ?? 0) + amount);
    yield;
  }
  const largest: Share[] = [];
  let sum = 0;
  for (const share of amounts) {
    sum += share[1];
    addToTopN(largest, share, (a, b) => a[1] > b[1], HOLDERS_MAX);
    yield;
  }
  return {
    sum,
    holders: largest.map(([name, amount]) => ({ name: name.slice(0, NAME_LENGTH_MAX), amount })),
  };
}
