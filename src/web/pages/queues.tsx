/** The Queues page: a sorted and filtered list of the queues and durable subscriptions, or the one that the address names. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { countWithNoun, grantsText, SERVERS } from '../../base/index.ts';
import { isQueueFound, sortQueues, type QueueSort } from '../../core/verdict/index.ts';
import { get } from '../api.ts';
import { Card, DataTable, PageTitle, SearchField, Select } from '../components/index.ts';
import { countText } from '../format.ts';
import { withInstanceHint } from '../instance-hint.ts';
import { openItem } from '../item-link.tsx';
import { pairTime, QUEUE_COLUMNS, queueCountIn, queuesIn } from '../named-queues.tsx';
import { whyForbidden, currentUser } from '../session.ts';
import { activeServer, latestPair, route, type PairResponse } from '../state.ts';
import { usePolling } from '../use-polling.ts';
import { FailoverNote } from './messages/index.ts';
import { BranchesCard } from './queues/branches-card.tsx';
import { FamilySearchButton } from './queues/family-search.tsx';
import { CreateButton } from './queues/queue-form.tsx';
import { QueuePage } from './queues/queue.tsx';

const ROWS_MAX = 100;
const FILTERS = { '': 'all queues', yes: 'not moving' } as const;
const SORTS: Readonly<Record<QueueSort, string>> = {
  worst: 'worst first',
  name: 'by name',
  messages: 'most queued',
  ready: 'most ready',
  unacknowledged: 'most unacknowledged',
  delayed: 'most delayed',
  dead: 'most dead letters',
  age: 'oldest message',
  consumers: 'most consumers',
  in: 'most in/s',
  acknowledged: 'most acknowledged/s',
  redelivered: 'most redelivered/s',
};

/** These are kept while the user views a single queue. */
const search = signal('');
const stalled = signal<keyof typeof FILTERS>('');
const sort = signal<QueueSort>('worst');

export function QueuesPage(): JSX.Element {
  const pair = latestPair.value;
  if (pair === null) return <p>Waiting for the first answer …</p>;
  // The role `none` gets this page at any address.
  const name = route.value.startsWith('queues') ? openItem() : null;
  return name === null ? <List pair={pair} /> : <QueuePage key={name} pair={pair} name={name} />;
}

function List({ pair }: Readonly<{ pair: PairResponse }>): JSX.Element {
  const query = { search: search.value.trim(), stalled: stalled.value, sort: sort.value };
  const key = JSON.stringify([query, activeServer.value]);
  const { data, requestKey, isStale } = usePolling(key, () =>
    get('/declared-queues', { ...query, shared: 'yes', limit: ROWS_MAX, on: 'active' }),
  );
  // The pair's status, which stands in for the first answer, is neither sorted nor filtered.
  const found = (data?.queues ?? queuesIn(pair)).filter(
    ({ name, stall }) => isQueueFound(name, query.search) && (query.stalled === '' || stall !== null),
  );
  const rows = sortQueues(found, query.sort, pairTime()).slice(0, ROWS_MAX);
  const isAnswered = data !== null && requestKey === key;
  const matches = (isAnswered ? data.matches : undefined) ?? found.length;
  const grants = grantsText(currentUser.value?.grants);
  const seesAll = whyForbidden('look') === null;
  const isEmpty = seesAll && queueCountIn(pair) + rows.length === 0 && query.search + query.stalled === '';
  const role = whyForbidden('decide');
  const columns = QUEUE_COLUMNS.filter(({ by }) => by !== 'redelivered' || by === query.sort).map(
    (column) => ({
      ...column,
      heading: (
        <button
          type="button"
          class="sort"
          aria-pressed={column.by === query.sort}
          title={`Sort: ${SORTS[column.by]}`}
          onClick={() => (sort.value = column.by)}
        >
          {column.name}
        </button>
      ),
      ...(column.kind === 'n' && column.by === query.sort && { kind: 'n named' as const }),
    }),
  );
  return (
    <>
      <PageTitle title="Queues" aside={<FailoverNote pair={pair} />}>
        {isEmpty ? null : (
          <>
            <SearchField
              name="Search queues, or ORDERS.*"
              value={search.value}
              set={(text) => (search.value = text)}
            />
            <Select
              name="Filter"
              value={query.stalled}
              choices={FILTERS}
              set={(value) => (stalled.value = value)}
            />
            <Select name="Order" value={query.sort} choices={SORTS} set={(value) => (sort.value = value)} />
            {role === null || currentUser.value?.grants ? <FamilySearchButton /> : null}
          </>
        )}
        {role === null ? (
          <CreateButton />
        ) : (
          <span class="soft">
            {grants === '' ? `The commands are not shown. ${role}` : `You may ${grants}.`}
          </span>
        )}
      </PageTitle>
      {seesAll && SERVERS.some((name) => pair[name]?.xaBranches !== undefined) ? <BranchesCard /> : null}
      {rows.length > 0 ? (
        <Card
          title={`${matches > rows.length ? `The first ${countText(rows.length)} of ` : ''}${countWithNoun(matches, 'queue')}`}
          aside={matches > rows.length ? 'Search or sort for the others.' : null}
          isStale={isStale}
        >
          <div class="queues">
            <DataTable columns={columns} rows={rows} keyOf={({ name }) => name} />
          </div>
        </Card>
      ) : (
        <Card isStale={isStale}>
          {isEmpty ? (
            <div class="says">
              <p>There are no queues. A queue keeps each message until one client has processed it.</p>
              <p>
                To get the first one, {role === null ? 'choose "Create a queue", or ' : ''}run{' '}
                <code>{withInstanceHint('lockstep queue create orders')}</code> on either server. JMS programs
                then use its name, and MQTT clients <code>$queue/orders</code>.
              </p>
            </div>
          ) : (
            <p>{isAnswered ? 'No queue matches.' : 'Searching …'}</p>
          )}
        </Card>
      )}
    </>
  );
}
