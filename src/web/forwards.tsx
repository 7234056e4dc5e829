/** The table of the forwards, for the pages Now and Forwards. */
import type { JSX } from 'preact';
import { otherServer } from '../base/index.ts';
import { forwardNotes, forwardStateText } from '../core/verdict/index.ts';
import { activeIn, activeStatusIn } from './active.ts';
import { StateLabel, Card, DataTable, type TableColumn } from './components/index.ts';
import { isStale, type PairResponse, type ServerOverview } from './state.ts';
import { countText, shortSpanText } from './format.ts';
import { withInstanceHint } from './instance-hint.ts';
import { ItemLink } from './item-link.tsx';
import { NOW_ROWS_MAX } from './named-queues.tsx';

/** `notes`: lost messages, and what else needs attention besides its state. */
export type ForwardRow = NonNullable<ServerOverview['forwards']>[number] &
  Readonly<{ notes: readonly string[] }>;

export function forwardsIn(pair: PairResponse): readonly ForwardRow[] {
  const standby = otherServer(activeIn(pair));
  return (activeStatusIn(pair)?.forwards ?? []).map((forward) => {
    const blocked = pair[standby]?.forwards?.find(({ name }) => name === forward.name)?.unreachable ?? null;
    const more = blocked === null ? [] : [`The ${standby} could not take over: ${blocked}`];
    return { notes: [...forwardNotes(forward), ...more], ...forward };
  });
}

/** Null if there are none. `except`: those among the open problems. */
export function ForwardsCard({
  pair,
  except,
}: Readonly<{ pair: PairResponse; except: readonly string[] }>): JSX.Element | null {
  const rows = forwardsIn(pair).filter(({ name }) => !except.includes(name));
  if (rows.length === 0) return null;
  const all =
    rows.length > NOW_ROWS_MAX ? `all ${countText(forwardsIn(pair).length)} forwards` : 'all forwards';
  return (
    <Card
      title={except.length > 0 ? 'Other forwards' : 'Forwards'}
      aside={<a href="#forwards">{all}</a>}
      isStale={isStale.value}
    >
      <ForwardTable rows={rows.slice(0, NOW_ROWS_MAX)} />
    </Card>
  );
}

export const ForwardTable = ({ rows }: Readonly<{ rows: readonly ForwardRow[] }>): JSX.Element => (
  <DataTable columns={COLUMNS} rows={rows} keyOf={({ name }) => name} />
);

const COLUMNS: readonly TableColumn<ForwardRow>[] = [
  { name: 'forward', cell: ({ name }) => <ItemLink page="forwards" name={name} /> },
  { name: 'state', cell: (forward) => <ForwardState forward={forward} /> },
  {
    name: 'space for',
    kind: 'named',
    cell: ({ state, roomMs }) => (state === 'runs' || roomMs === null ? null : shortSpanText(roomMs)),
  },
  { name: 'set aside', kind: 'n', cell: ({ aside }) => (aside === 0 ? '' : countText(aside)) },
  { name: 'queued', kind: 'n', cell: ({ waiting }) => countText(waiting) },
];

const SHAPES: Readonly<Record<ForwardRow['state'], 'on' | 'off' | 'wrong'>> = {
  runs: 'on',
  waits: 'wrong',
  stopped: 'wrong',
  paused: 'off',
  leftOver: 'off',
  'stands by': 'off',
};

export const ForwardState = ({ forward }: Readonly<{ forward: ForwardRow }>): JSX.Element => (
  <>
    <StateLabel shape={SHAPES[forward.state]}>
      {forward.state === 'stands by' && forward.why === ''
        ? 'no server is active'
        : withInstanceHint(forwardStateText(forward, Date.now()))}
    </StateLabel>
    {forward.notes.map((note) => (
      <p class="soft" key={note}>
        {note}
      </p>
    ))}
  </>
);
