/**
 * Records how much this server does for its clients, for the charts of the web console. Keeps ten minutes in
 * memory. While this server is not active, nothing is recorded, so the charts show a gap.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import type { ConnectionsStats } from '../../runtime/connections/index.ts';

export const TREND_MS = 10_000;
const RETENTION_MS = 600_000;

type TrendCounts = Pick<ConnectionsStats, 'messagesIn' | 'messagesOut' | 'queuedMessages' | 'clients'>;
type Sample = Readonly<{ now: number; counts: TrendCounts }>;

export type Trend = Readonly<{
  /** Wall-clock time at the end of the ten seconds. */
  at: number;
  /** Messages per second. */
  received: number;
  delivered: number;
  queued: number;
  clients: number;
}>;

export type TrendsDeps = Readonly<{
  /** Null while this server is not active. */
  counts: () => TrendCounts | null;
  clock: Clock;
}>;

export class Trends {
  readonly #deps: TrendsDeps;
  #recent: readonly Trend[] = [];
  #timer: Cancel;

  constructor(deps: TrendsDeps) {
    this.#deps = deps;
    this.#timer = this.#schedule(null);
  }

  /** Oldest first. */
  get recent(): readonly Trend[] {
    const since = this.#deps.clock.wall() - RETENTION_MS;
    return this.#recent.filter(({ at }) => at > since);
  }

  close(): void {
    this.#timer();
  }

  #schedule(previous: Sample | null): Cancel {
    return this.#deps.clock.after(TREND_MS, () => this.#sample(previous));
  }

  #sample(previous: Sample | null): void {
    const { clock } = this.#deps;
    const counts = this.#deps.counts();
    const current = counts === null ? null : { now: clock.now(), counts };
    // The message counters run from the start of the process, so a rate needs two samples.
    if (current !== null && previous !== null)
      this.#recent = [...this.recent, trendBetween(previous, current, clock.wall())];
    this.#timer = this.#schedule(current);
  }
}

function trendBetween(previous: Sample, { now, counts }: Sample, at: number): Trend {
  const perSecond = (key: 'messagesIn' | 'messagesOut'): number =>
    Math.round(((counts[key] - previous.counts[key]) * 10_000) / (now - previous.now)) / 10;
  return {
    at,
    received: perSecond('messagesIn'),
    delivered: perSecond('messagesOut'),
    queued: counts.queuedMessages,
    clients: counts.clients,
  };
}
