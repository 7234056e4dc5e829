/** The forwards of the pair, for the Now page. */
import type { JSX } from 'preact';
import { forwardNotes, forwardStateText } from '../core/verdict/index.ts';
import { activeIn } from './active.ts';
import { Is, Sheet, Table, type Column } from './parts/index.ts';
import { isOld, otherOf, type Sight, type Status } from './state.ts';
import { countText, spanText } from './words.ts';

type Row = NonNullable<Status['forwards']>[number];

/** Null if there are none. */
export function Forwards({ sight: found }: Readonly<{ sight: Sight }>): JSX.Element | null {
  const active = activeIn(found);
  const standby = otherOf(active);
  const rows = (found[active]?.forwards ?? []).map((forward): Row => ({
    ...forward,
    blocked: found[standby]?.forwards?.find(({ name }) => name === forward.name)?.unreachable ?? undefined,
  }));
  if (rows.length === 0) return null;
  return (
    <Sheet title="Forwards" aside="to other systems" isOld={isOld.value}>
      <Table columns={columnsFor(standby)} rows={rows} keyOf={({ name }) => name} />
    </Sheet>
  );
}

const columnsFor = (standby: string): readonly Column<Row>[] => [
  { name: 'name', cell: ({ name }) => name },
  {
    name: 'state',
    cell: (forward) => (
      <>
        <Is shape={SHAPES[forward.state]}>{stateText(forward)}</Is>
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
    cell: ({ state, roomMs }) => (state === 'runs' || roomMs === null ? '' : spanText(roomMs)),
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
