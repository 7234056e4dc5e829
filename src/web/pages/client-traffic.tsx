/** How much clients and users send and receive: the columns and facts for it, and the busiest users and topics. */
import type { JSX } from 'preact';
import { countWithNoun, type Flow, type Traffic, type TrafficSort } from '../../base/index.ts';
import { rateText } from '../../core/verdict/index.ts';
import { get } from '../api.ts';
import { Card, DataTable, NameText, type TableColumn } from '../components/index.ts';
import { countText, sizeText } from '../format.ts';
import { clientAddress } from '../item-link.tsx';
import type { ResponseTo } from '../responses.ts';
import { usePolling } from '../use-polling.ts';

export const TRAFFIC_ORDERS: Readonly<Record<TrafficSort, string>> = {
  in: 'sends most messages now',
  out: 'receives most messages now',
  'bytes-in': 'sends most bytes now',
  'bytes-out': 'receives most bytes now',
  'total-in': 'has sent most messages',
  'total-out': 'has received most messages',
  'total-bytes-in': 'has sent most bytes',
  'total-bytes-out': 'has received most bytes',
};

export const ratesText = ({ messagesPerSecond, bytesPerSecond }: Flow): string =>
  `${rateText(messagesPerSecond)}/s, ${sizeText(bytesPerSecond)}/s`;

const totalsText = ({ messages, bytes }: Flow): string =>
  `${countWithNoun(messages, 'message')}, ${sizeText(bytes)}`;

const FlowText = ({ flow }: Readonly<{ flow: Flow }>): JSX.Element => (
  <>
    {ratesText(flow)} <small class="soft totals">{totalsText(flow)}</small>
  </>
);

const DIRECTIONS = [
  ['in', 'sends'],
  ['out', 'receives'],
] as const;

export const TRAFFIC_COLUMNS: readonly TableColumn<Readonly<{ traffic?: Traffic | undefined }>>[] =
  DIRECTIONS.map(([direction, name]) => ({
    name,
    kind: 'n named',
    cell: ({ traffic }) =>
      traffic === undefined || traffic[direction].messages === 0 ? null : (
        <FlowText flow={traffic[direction]} />
      ),
  }));

export const trafficFacts = (traffic: Traffic | undefined): (readonly [string, string | null])[] =>
  DIRECTIONS.map(([direction, name]) => {
    const flow = traffic?.[direction];
    if (flow === undefined) return [name, null];
    return [name, flow.messages === 0 ? 'nothing' : `${ratesText(flow)}; in total ${totalsText(flow)}`];
  });

type SentTo = NonNullable<NonNullable<ResponseTo<'GET /clients'>['details']>['sentTo']>;

const TOPIC_COLUMNS: readonly TableColumn<SentTo[number]>[] = [
  { name: 'topic or queue', cell: ({ topic }) => <NameText name={topic} /> },
  { name: 'sends', kind: 'n named', cell: (flow) => <FlowText flow={flow} /> },
];

export const SentToCard = ({
  sentTo,
  isStale,
}: Readonly<{ sentTo: SentTo; isStale: boolean }>): JSX.Element => (
  <Card title="Where it sends most" isStale={isStale}>
    <div class="plain-rows">
      <DataTable columns={TOPIC_COLUMNS} rows={sentTo} keyOf={({ topic }) => topic} />
    </div>
  </Card>
);

const ROWS_SHOWN = 5;

const SENDER_COLUMNS: readonly TableColumn<ResponseTo<'GET /clients'>['clients'][number]>[] = [
  {
    name: 'client',
    cell: (row) => (
      <a href={clientAddress(row)}>
        <NameText name={row.clientId} />
      </a>
    ),
  },
  ...TRAFFIC_COLUMNS.slice(0, 1),
];

/** Null while no client is known to send to the topic, or below it. */
export function SendersCard({ topic }: Readonly<{ topic: string }>): JSX.Element | null {
  const { data, isStale } = usePolling(topic, () => get('/clients', { topic: `${topic}/#`, on: 'active' }));
  // A server of the last release ignores the topic, and has no traffic.
  const rows = data?.clients.filter(({ traffic }) => traffic !== undefined).slice(0, ROWS_SHOWN) ?? [];
  if (rows.length === 0) return null;
  return (
    <Card title="Busiest senders" aside="to this topic and those below it" isStale={isStale}>
      <div class="plain-rows">
        <DataTable columns={SENDER_COLUMNS} rows={rows} keyOf={clientAddress} />
      </div>
    </Card>
  );
}

const USER_COLUMNS: readonly TableColumn<ResponseTo<'GET /user-traffic'>['users'][number]>[] = [
  {
    name: 'user',
    cell: ({ user }) => (user === null ? <span class="soft">anonymous</span> : <NameText name={user} />),
  },
  ...TRAFFIC_COLUMNS,
  { name: 'connections', kind: 'n', cell: ({ connections }) => countText(connections) },
];

/** Null while no user is known. */
export function BusiestUsersCard({
  sort,
  search,
}: Readonly<{ sort: TrafficSort; search: string }>): JSX.Element | null {
  const { data, isStale } = usePolling(`${sort} ${search}`, () =>
    get('/user-traffic', { sort, search, on: 'active' }),
  );
  if (data === null || data.matches === 0) return null;
  const rows = data.users.slice(0, ROWS_SHOWN);
  const shown = rows.length < data.matches ? `${rows.length} of ${countText(data.matches)}, ` : '';
  return (
    <Card title="Busiest users" aside={`${shown}who ${TRAFFIC_ORDERS[sort]}`} isStale={isStale}>
      <DataTable columns={USER_COLUMNS} rows={rows} keyOf={({ user }) => JSON.stringify(user)} />
    </Card>
  );
}
