/** Lists the clients, with a search by part of their names and a choice of sort order. */
import { signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect } from 'preact/hooks';
import { isTrafficSort, jmsProtocolText } from '../../base/index.ts';
import type { ResponseTo } from '../responses.ts';
import { get } from '../api.ts';
import { DeviceAddressesCard } from '../device-addresses.tsx';
import { ClientWaitsCard, SLOW_CLIENTS } from '../client-waits.tsx';
import {
  Button,
  StateLabel,
  SearchField,
  Select,
  Card,
  DataTable,
  PageTitle,
  type TableColumn,
} from '../components/index.ts';
import { route } from '../state.ts';
import { SLOW_POLL_MS, usePolling } from '../use-polling.ts';
import { awayText, countText, shortText } from '../format.ts';
import { AMQP, BUSIEST_CLIENTS, clientAddress, openItem } from '../item-link.tsx';
import { BusiestUsersCard, TRAFFIC_COLUMNS, TRAFFIC_ORDERS } from './client-traffic.tsx';
import { ClientPage } from './client.tsx';
import { changesBetween, keptOf } from '../sorted-list.ts';

type ClientsResponse = ResponseTo<'GET /clients'> & Readonly<{ from: number; isSlowOnly: boolean }>;
type Row = ClientsResponse['clients'][number];

const SORT_ORDERS = {
  longest: 'longest queue first',
  away: 'longest away first',
  name: 'by name',
  ...TRAFFIC_ORDERS,
} as const;
/** By their routes. */
const FILTERS = { clients: 'all clients', [SLOW_CLIENTS]: 'slow after a power cut' } as const;

/** These are kept while the user views a single client. `from`: number of clients on the previous pages. */
const search = signal('');
const sort = signal<keyof typeof SORT_ORDERS>('longest');
const FIRST = { after: null, from: 0 } as const;
const isSlowOnly = signal(false);
const page = signal<Readonly<{ after: string | null; from: number }>>(FIRST);

export function ClientsPage(): JSX.Element {
  const isBusiest = route.value === BUSIEST_CLIENTS;
  useLayoutEffect(() => {
    if (isBusiest && !isTrafficSort(sort.peek())) sortBy('in');
  }, [isBusiest]);
  const clientId = isBusiest ? null : openItem();
  if (clientId !== null && route.value.startsWith(`clients/${AMQP}`))
    return <ClientPage key={clientId} clientId={clientId.slice(AMQP.length)} protocol="amqp" />;
  if (clientId !== null && route.value !== SLOW_CLIENTS)
    return <ClientPage key={clientId} clientId={clientId} />;
  if (isSlowOnly.peek() !== (route.value === SLOW_CLIENTS)) {
    isSlowOnly.value = route.value === SLOW_CLIENTS;
    page.value = FIRST;
  }
  return <List />;
}

function List(): JSX.Element {
  const slowFailover = isSlowOnly.value ? 'yes' : null;
  const query = {
    slowFailover,
    search: search.value,
    sort: sort.value,
    after: page.value.after,
    all: 'yes',
    on: 'active',
  };
  const { from } = page.value;
  const fetchClients = async (): Promise<ClientsResponse> => ({
    ...(await get('/clients', query)),
    from,
    isSlowOnly: slowFailover !== null,
  });
  const { data, requestKey, isStale } = usePolling(JSON.stringify(query), fetchClients, SLOW_POLL_MS);
  const { counts } = data ?? {};
  return (
    <>
      <PageTitle
        title="Clients"
        aside={
          data === null
            ? 'Waiting for the first answer …'
            : counts && `${countText(counts.connected)} connected, ${countText(counts.away)} away`
        }
      >
        <SearchField
          name="Search clients"
          value={search.value}
          set={(text) => {
            search.value = text;
            page.value = FIRST;
          }}
        />
        <Select
          name="Filter"
          value={isSlowOnly.value ? SLOW_CLIENTS : 'clients'}
          choices={FILTERS}
          set={(filter) => (location.hash = filter)}
        />
        <Select name="Order" value={sort.value} choices={SORT_ORDERS} set={sortBy} />
      </PageTitle>
      {isTrafficSort(sort.value) ? (
        <BusiestUsersCard sort={sort.value} search={search.value} />
      ) : (
        <ClientWaitsCard />
      )}
      {data === null ? null : <ClientTable key={requestKey} data={data} isStale={isStale} />}
      <DeviceAddressesCard />
    </>
  );
}

/** Rows keep their places until the user sorts them again. */
export function ClientTable({
  data,
  isStale,
}: Readonly<{ data: ClientsResponse; isStale: boolean }>): JSX.Element {
  const { clients, next, from, matches, isPartial = false, counts } = data;
  const shownRows = useSignal(clients);
  useEffect(() => void (shownRows.value = keptOf(shownRows.peek(), clients)), [clients]);
  const changes = changesBetween(shownRows.value.map(clientAddress), clients.map(clientAddress));
  const rows = shownRows.value.map(
    (row) => clients.find((other) => clientAddress(other) === clientAddress(row)) ?? { ...row, isGone: true },
  );
  const isComplete = from === 0 && next === null;
  const shown = isComplete
    ? countText(clients.length)
    : `${countText(from + 1)} to ${countText(from + clients.length)}`;
  // The busiest include clients that have left without a session.
  const all = isComplete ? Math.max(counts.connected + counts.away, clients.length) : matches;
  const title = all === undefined ? shown : `${shown} of ${countText(all)}`;
  return (
    <Card
      title={title}
      isStale={isStale}
      aside={
        changes === 0 ? null : (
          <Button press={() => (shownRows.value = clients)}>
            {changes === 1 ? '1 change' : `${changes} changes`}: sort again
          </Button>
        )
      }
    >
      {isPartial ? (
        <p>
          There are too many clients to search them all, so these are only the first matches. Type more of the
          name.
        </p>
      ) : null}
      {rows.length === 0 ? (
        <p>{search.value === '' && !data.isSlowOnly ? 'There are no clients.' : 'No client matches.'}</p>
      ) : null}
      {rows.length === 0 ? null : <DataTable columns={COLUMNS} rows={rows} keyOf={clientAddress} />}
      {isComplete ? null : (
        <div class="bar">
          {from === 0 ? null : <Button press={() => showPage(FIRST)}>First page</Button>}
          {next === null ? null : (
            <Button press={() => showPage({ after: next, from: from + clients.length })}>Next page</Button>
          )}
        </div>
      )}
    </Card>
  );
}

function sortBy(order: typeof sort.value): void {
  sort.value = order;
  page.value = FIRST;
}

function SortButton({ name, order }: Readonly<{ name: string; order: typeof sort.value }>): JSX.Element {
  return (
    <button type="button" class="sort" aria-pressed={sort.value === order} onClick={() => sortBy(order)}>
      {name}
    </button>
  );
}

function showPage(next: typeof page.value): void {
  page.value = next;
  scrollTo(0, 0);
}

type Shown = Row & Readonly<{ isGone?: boolean }>;
const COLUMNS: readonly TableColumn<Shown>[] = [
  { name: 'client', cell: (row) => <ClientLink row={row} /> },
  {
    name: 'user',
    cell: ({ user }) => (user === null ? <span class="soft">anonymous</span> : <Highlighted text={user} />),
  },
  { name: 'connection', cell: (row) => <Connected row={row} /> },
  {
    name: 'after a power cut',
    kind: 'named',
    cell: ({ powerCut }) => powerCut?.text.replace(/ s$/, '\u00a0s'),
  },
  ...TRAFFIC_COLUMNS.map((column, n) => ({
    ...column,
    heading: <SortButton name={column.name} order={n === 0 ? 'in' : 'out'} />,
  })),
  { name: 'subscriptions', kind: 'n', cell: ({ subscriptions }) => countText(subscriptions) },
  { name: 'queued', kind: 'n', cell: ({ queuedMessages }) => countText(queuedMessages) },
];

const ClientLink = ({ row }: Readonly<{ row: Row }>): JSX.Element => (
  <>
    <a href={clientAddress(row)}>
      <Highlighted text={shortText(row.clientId)} />
    </a>
    {row.protocol && <span class="soft"> {jmsProtocolText(row.protocol, row.address !== null)}</span>}
  </>
);

function Connected({ row }: Readonly<{ row: Shown }>): JSX.Element {
  const { address, isGone = false } = row;
  if (isGone) return <StateLabel shape="off">no longer in this list</StateLabel>;
  if (address === null) return <StateLabel shape="off">{awayText(row)}</StateLabel>;
  return (
    <StateLabel shape="on">
      from <Highlighted text={address.replace(/:\d+$/, '')} />
    </StateLabel>
  );
}

/** Highlights the part that matches the search. */
function Highlighted({ text }: Readonly<{ text: string }>): JSX.Element {
  const at = search.value === '' ? -1 : text.toLowerCase().indexOf(search.value.toLowerCase());
  if (at < 0) return <>{text}</>;
  const end = at + search.value.length;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, end)}</mark>
      {text.slice(end)}
    </>
  );
}
