/** The forwards of the pair, for the Now page. */
import type { JSX } from 'preact';
import { otherServer } from '../base/index.ts';
import { forwardNotes, forwardStateText } from '../core/verdict/index.ts';
import { activeIn } from './active.ts';
import { StateLabel, Card, DataTable, type TableColumn } from './components/index.ts';
import { isStale, type PairResponse, type ServerOverview } from './state.ts';
import { countText, shortSpanText } from './format.ts';

type Row = NonNullable<ServerOverview['forwards']>[number];

/** Null if there are none. */
export function ForwardsCard({ pair }: Readonly<{ pair: PairResponse }>): JSX.Element | null {
  const active = activeIn(pair);
  const standby = otherServer(active);
  const rows = (pair[active]?.forwards ?? []).map((forward): Row => ({
    ...forward,
    blocked: pair[standby]?.forwards?.find(({ name }) => name === forward.name)?.unreachable ?? undefined,
  }));
  if (rows.length === 0) return null;
  return (
    <Card title="Forwards" aside="to other systems" isStale={isStale.value}>
      <DataTable columns={columnsFor(standby)} rows={rows} keyOf={({ name }) => name} />
    </Card>
  );
}

const columnsFor = (standby: string): readonly TableColumn<Row>[] => [
  { name: 'name', cell: ({ name }) => name },
  {
    name: 'state',
    cell: (forward) => (
      <>
        <StateLabel shape={SHAPES[forward.state]}>{stateText(forward)}</StateLabel>
        {forwardNotes(forward).map((note) => (
          <p class="soft" key={note}>
            {note}
          </p>
        ))}
        {forward.blocked === undefined ? null : (
          <p class="soft">
            The {standby} could not take over: {forward.blocked}
          </p>
        )}
      </>
    ),
  },
  {
    name: 'space for',
    cell: ({ state, roomMs }) => (state === 'runs' || roomMs === null ? '' : shortSpanText(roomMs)),
  },
  { name: 'set aside', kind: 'n', cell: ({ aside }) => (aside === 0 ? '' : countText(aside)) },
  { name: 'queued', kind: 'n', cell: ({ waiting }) => countText(waiting) },
];

const SHAPES: Readonly<Record<Row['state'], 'on' | 'off' | 'wrong'>> = {
  runs: 'on',
  waits: 'wrong',
  stopped: 'wrong',
  paused: 'off',
  leftOver: 'off',
  'stands by': 'off',
};

function stateText(row: Row): string {
  if (row.state === 'stands by') return 'no server is active';
  const state = forwardStateText(row, Date.now());
  return row.todo === '' ? state : `${state}. ${row.todo}`;
}
