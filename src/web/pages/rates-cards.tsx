/** The charts of the pair and of one queue in the last hour or day. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { get } from '../api.ts';
import { Card, Chart, Select, type Timeline } from '../components/index.ts';
import { activeServer } from '../state.ts';
import { usePolling } from '../use-polling.ts';

const RANGES = { hour: 'last hour', day: 'last day' } as const;
const SPANS_MS = { hour: 3_600_000, day: 86_400_000 } as const;
type Range = keyof typeof RANGES;

type RatesCardProps<Key extends string> = Readonly<{
  title: string;
  first: Range;
  read: (
    range: Range,
  ) => Promise<Readonly<{ pairTime: number; everyMs: number; points: Timeline<Key>['points'] | null }>>;
  charts: readonly Readonly<{
    title: string;
    lines: readonly (readonly [Key, string])[];
    isBytes?: boolean;
  }>[];
}>;

export const PairRatesCard = (): JSX.Element => (
  <RatesCard
    title="Messages and clients"
    first="day"
    // During an upgrade, the active server may not know this request yet.
    read={(range) =>
      get('/pair-history', { range, on: 'active' }).catch(() => get('/pair-history', { range }))
    }
    charts={[
      {
        title: 'Messages per second',
        lines: [
          ['received', 'in'],
          ['delivered', 'out'],
        ],
      },
      {
        title: 'Bytes per second',
        lines: [
          ['bytesIn', 'in'],
          ['bytesOut', 'out'],
        ],
        isBytes: true,
      },
      { title: 'Queued messages', lines: [['queued', 'queued']] },
      { title: 'Connected clients', lines: [['clients', 'clients']] },
    ]}
  />
);

export const QueueRatesCard = ({ name }: Readonly<{ name: string }>): JSX.Element => (
  <RatesCard
    title="History"
    first="hour"
    read={(range) => get('/queue-history', { name, range, on: 'active' })}
    charts={[
      { title: 'Depth', lines: [['messages', 'queued']] },
      {
        title: 'Messages per second',
        lines: [
          ['received', 'in'],
          ['acknowledged', 'acknowledged'],
          ['redelivered', 'redelivered'],
        ],
      },
    ]}
  />
);

function RatesCard<Key extends string>({ title, first, read, charts }: RatesCardProps<Key>): JSX.Element {
  const chosen = useSignal(first);
  const pointer = useSignal<number | null>(null);
  const range = chosen.value;
  const { data, isStale } = usePolling(
    [range, activeServer.value].join(),
    async (): Promise<Timeline<Key>> => {
      const { points, everyMs, pairTime } = await read(range);
      // A chart ends with the current interval. The time of the request is no difference between the clocks.
      const end = (Math.floor(pairTime / everyMs) + 1) * everyMs;
      const offsetMs = Math.round((Date.now() - pairTime) / 60_000) * 60_000;
      return { points: points ?? [], everyMs, spanMs: SPANS_MS[range], end, offsetMs };
    },
  );
  return (
    <Card
      title={title}
      aside={<Select name="Period" value={range} choices={RANGES} set={(value) => (chosen.value = value)} />}
      isStale={isStale}
    >
      {data === null ? (
        <p class="soft">Not known yet.</p>
      ) : (
        <div class="charts">
          {charts.map((chart) => (
            <Chart key={chart.title} {...chart} timeline={data} pointer={pointer} />
          ))}
        </div>
      )}
    </Card>
  );
}
