/** The named queues that clients share, for the Now page. */
import type { JSX } from 'preact';
import { notCollectedText, queueNotes } from '../core/verdict/index.ts';
import { activeIn } from './active.ts';
import { Sheet, Table, type Column } from './parts/index.ts';
import { isOld, type Sight, type Status } from './state.ts';
import { countText, dateText, shortText } from './words.ts';

type Row = NonNullable<Status['queues']>[number];

/** Null if there are none. */
export function NamedQueues({ sight: found }: Readonly<{ sight: Sight }>): JSX.Element | null {
  const rows = found[activeIn(found)]?.queues ?? [];
  if (rows.length === 0) return null;
  return (
    <Sheet title="Queues" aside="shared by their readers" isOld={isOld.value}>
      <Table columns={COLUMNS} rows={rows} keyOf={({ name }) => name} />
    </Sheet>
  );
}

const COLUMNS: readonly Column<Row>[] = [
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
    : `${Math.floor(fill * 100)}\u00a0% full, the oldest since ${dateText(oldestAt)}`;
}
