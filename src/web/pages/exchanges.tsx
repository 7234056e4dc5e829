/** The Exchanges page: a list of the exchanges of AMQP 0-9-1, or the one that the address names. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { countWithNoun, visibleText } from '../../base/index.ts';
import { exchangeNotes } from '../../core/verdict/index.ts';
import { get } from '../api.ts';
import { Card, DataTable, PageTitle, SearchField, type TableColumn } from '../components/index.ts';
import { countText } from '../format.ts';
import { ItemLink, openItem } from '../item-link.tsx';
import { whyForbidden } from '../session.ts';
import { activeServer } from '../state.ts';
import { usePolling } from '../use-polling.ts';
import { CreateButton, type ExchangeRow } from './exchanges/exchange-commands.tsx';
import { ExchangePage } from './exchanges/exchange.tsx';

const COLUMNS: readonly TableColumn<ExchangeRow>[] = [
  { name: 'exchange', cell: ({ name }) => <ItemLink page="exchanges" name={name} /> },
  { name: 'type', cell: ({ type }) => type },
  { name: 'bindings', kind: 'n named', cell: ({ bindings }) => countText(bindings) },
  { name: 'notes', cell: (row) => <span class="soft">{visibleText(exchangeNotes(row).join('; '))}</span> },
];

/** This is kept while the user views a single exchange. */
const search = signal('');

export function ExchangesPage(): JSX.Element {
  const name = openItem();
  return name === null ? <List /> : <ExchangePage key={name} name={name} />;
}

function List(): JSX.Element {
  const text = search.value.trim();
  const { data, isStale, refresh } = usePolling(JSON.stringify([text, activeServer.value]), () =>
    get('/exchanges', { search: text, on: 'active' }),
  );
  const role = whyForbidden('decide');
  const hasMore = data !== null && data.next !== null;
  return (
    <>
      <PageTitle title="Exchanges" aside="They route the messages of AMQP 0-9-1 clients to queues.">
        <SearchField
          name="Search exchanges, or billing/*"
          value={search.value}
          set={(typed) => (search.value = typed)}
        />
        {role === null ? (
          <CreateButton closed={refresh} />
        ) : (
          <span class="soft">The commands are not shown. {role}</span>
        )}
      </PageTitle>
      {data === null || data.exchanges.length === 0 ? (
        <Card isStale={isStale}>
          <p>{data === null ? 'Waiting for the first answer …' : 'No exchange matches.'}</p>
        </Card>
      ) : (
        <Card
          title={`${hasMore ? `The first ${countText(data.exchanges.length)} of ` : ''}${countWithNoun(data.matches, 'exchange')}`}
          aside={hasMore ? 'Search for the others.' : null}
          isStale={isStale}
        >
          <DataTable columns={COLUMNS} rows={data.exchanges} keyOf={({ name }) => name} />
        </Card>
      )}
    </>
  );
}
