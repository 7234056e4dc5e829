/** The named queues that clients share, for the Now page. */
import type { JSX } from 'preact';
import { notCollectedText, queueNotes } from '../core/verdict/index.ts';
import { activeIn } from './active.ts';
import { Card, DataTable, type TableColumn } from './components/index.ts';
import { isStale, type PairResponse, type ServerOverview } from './state.ts';
import { countText, localDateText, shortText } from './format.ts';

type Row = NonNullable<ServerOverview['queues']>[number];

/** Null if there are none. */
export function NamedQueuesCard({ pair }: Readonly<{ pair: PairResponse }>): JSX.Element | null {
  const rows = pair[activeIn(pair)]?.queues ?? [];
  if (rows.length === 0) return null;
  return (
    <Card title="Queues" aside="shared by their readers" isStale={isStale.value}>
      <DataTable columns={COLUMNS} rows={rows} keyOf={({ name }) => name} />
    </Card>
  );
}

const COLUMNS: readonly TableColumn<Row>[] = [
  { name: 'name', cell: ({ name }) => shortText(name) },
  {
    name: 'state',
    cell: (queue) => (
      <>
        {stateText(queue)}
        {queueNotes(queue, queue.state !== 'waits').map((note) => (
          <p class="soft" key={note}>
            {note}
          </p>
        ))}
      </>
    ),
  },
  { name: 'readers', kind: 'n', cell: ({ readers }) => countText(readers) },
  {
    name: 'dead letters',
    kind: 'n',
    cell: ({ deadLetters }) => (deadLetters === 0 ? '' : countText(deadLetters)),
  },
  { name: 'queued', kind: 'n', cell: ({ messages }) => countText(messages) },
];

function stateText({ state, fill, oldestAt, whyNot }: Row): string {
  if (state === 'waits') return notCollectedText(whyNot);
  if (state === 'leftOver') return 'no longer in any profile';
  return oldestAt === null
    ? 'empty'
    : `${Math.floor(fill * 100)}\u00a0% full, the oldest since ${localDateText(oldestAt)}`;
}
