/** Client traffic in the last ten minutes, for the Now page. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { SERVERS, type ServerName } from '../base/index.ts';
import type { ResponseTo } from './responses.ts';
import { get, NoResponseError } from './api.ts';
import { Chart, NumberTiles, Card } from './components/index.ts';
import { activeIn } from './active.ts';
import { BUSIEST_CLIENTS } from './item-link.tsx';
import { activeServer, latestPair } from './state.ts';
import { SLOW_POLL_MS, usePolling } from './use-polling.ts';
import { countText } from './format.ts';

type Trend = ResponseTo<'GET /trends'>['trends'][number];
const [EVERY_MS, SHOWN_MS] = [10_000, 600_000] as const;
const NUMBERS = {
  received: 'received per second',
  delivered: 'delivered per second',
  queued: 'queued',
  clients: 'clients',
} as const;

export function TrafficCard(): JSX.Element {
  const { data, isStale } = usePolling(activeServer.value ?? '', trendsOfBoth, SLOW_POLL_MS);
  const trends = data ?? [];
  const last = trends.at(-1);
  const pointer = useSignal<number | null>(null);
  // A trend has the time of its end.
  const points = trends.map((trend) => ({ ...trend, at: trend.at - EVERY_MS }));
  const timeline = { points, everyMs: EVERY_MS, spanMs: SHOWN_MS, end: last?.at ?? Date.now(), offsetMs: 0 };
  return (
    <Card
      title="Messages and clients"
      aside={
        <>
          last 10 minutes, <a href="#history">last day</a>,{' '}
          <a href={`#${BUSIEST_CLIENTS}`}>busiest clients</a>
        </>
      }
      isStale={isStale}
    >
      <NumberTiles
        rows={(['received', 'delivered', 'queued', 'clients'] as const).map((key) => ({
          name: NUMBERS[key],
          value: valueText(key, last),
          chart: (
            <Chart title={NUMBERS[key]} lines={[[key, NUMBERS[key]]]} {...{ timeline, pointer }} isSmall />
          ),
        }))}
      />
    </Card>
  );
}

/** `last`: undefined in the first ten seconds of a server. */
export function valueText(key: keyof typeof NUMBERS, last: Trend | undefined): string {
  const status = latestPair.value?.[activeIn(latestPair.value)] ?? null;
  // The same numbers as in the box of the active server, which are newer than the chart.
  if (status !== null && key === 'clients') return countText(status.clients);
  if (status !== null && key === 'queued') return countText(status.queuedMessages);
  return last === undefined ? '–' : countText(Math.round(last[key]));
}

let known: readonly Trend[] = [];
let lastActive: ServerName | null = null;

/**
 * Each server has only the times when it was active, so the standby is asked once. The numbers of a server that has
 * failed stay.
 */
export async function trendsOfBoth(): Promise<readonly Trend[]> {
  const active = activeServer.value;
  const servers = active === null || active !== lastActive ? SERVERS : [active];
  const responses = await Promise.allSettled(servers.map((on) => get('/trends', { on })));
  // The old numbers stay until one of them answers.
  if (responses.every(({ status }) => status === 'rejected'))
    throw new NoResponseError('no server has answered');
  lastActive = active;
  const found = responses.flatMap((one) => (one.status === 'fulfilled' ? one.value.trends : []));
  const times = new Set(found.map(({ at }) => at));
  const all = [...known.filter(({ at }) => !times.has(at)), ...found].sort((a, b) => a.at - b.at);
  known = all.filter(({ at }) => at > (all.at(-1)?.at ?? 0) - SHOWN_MS);
  return known;
}
