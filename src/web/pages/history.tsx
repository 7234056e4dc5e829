/** The History page: how long the pair was protected in the last day, its traffic, and what happened. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { ResponseTo } from '../responses.ts';
import { get } from '../api.ts';
import {
  TimelineChart,
  TimelineLegend,
  NumberTiles,
  periodOf,
  SearchField,
  Select,
  Card,
  PageTitle,
} from '../components/index.ts';
import { EventList } from '../event-list.tsx';
import { HISTORY_MS, historyKey } from '../state.ts';
import { usePolling } from '../use-polling.ts';
import { PairRatesCard } from './rates-cards.tsx';
import { countText, localDateText, shortSpanText } from '../format.ts';

type HistoryResponse = ResponseTo<'GET /history'>;

const KINDS = { no: 'important events', yes: 'everything' } as const;

export function HistoryPage(): JSX.Element {
  const search = useSignal('');
  const details = useSignal<keyof typeof KINDS>('no');
  const query = { search: search.value, details: details.value };
  const { data, isStale } = usePolling(
    JSON.stringify([query, historyKey.value]),
    () => get('/history', query),
    HISTORY_MS,
  );
  return (
    <>
      <PageTitle
        title="History"
        aside={data === null ? 'Waiting for the first answer …' : periodText(data)}
      />
      {data === null ? null : (
        <Card title={periodOf(data).title} aside={data.missing} isStale={isStale}>
          <Totals totals={data.totals} />
          <TimelineChart to={data.to} parts={data.parts} />
          <TimelineLegend />
        </Card>
      )}
      <PairRatesCard />
      <Card
        title="Events"
        isStale={isStale}
        aside={
          <div class="bar">
            <SearchField name="Search events" value={search.value} set={(text) => (search.value = text)} />
            <Select
              name="Events"
              value={details.value}
              choices={KINDS}
              set={(kind) => (details.value = kind)}
            />
          </div>
        }
      >
        {data?.events.length === 0 ? (
          <p>{search.value === '' ? 'Nothing happened.' : 'No event matches.'}</p>
        ) : null}
        <EventList events={data?.events ?? []} />
      </Card>
    </>
  );
}

/** Older events may be missing, or the pair is new. */
const periodText = ({ from, to }: HistoryResponse): string =>
  `${localDateText(from)} to ${localDateText(to)}`;

function Totals({ totals }: Pick<HistoryResponse, 'totals'>): JSX.Element {
  if (totals === null) return <p>No server was active.</p>;
  const { downMs, protectedMs, unknownMs, failovers, switchovers } = totals;
  const down = downMs === 0 ? 'never' : shortSpanText(downMs);
  return (
    <NumberTiles
      rows={[
        {
          name: 'no server was active',
          value: unknownMs === 0 ? down : `${down}, ${shortSpanText(unknownMs)} unknown`,
        },
        { name: 'protected for', value: shortSpanText(protectedMs) },
        { name: 'failovers', value: countText(failovers) },
        { name: 'switchovers', value: countText(switchovers) },
      ]}
    />
  );
}
