/** The table of the queues that clients share, for the pages Now and Queues. */
import type { JSX } from 'preact';
import { durationText } from '../base/index.ts';
import {
  isQueueReportFull,
  queueNotes,
  queueSeverity,
  rateText,
  sortQueues,
  STALL_LABELS,
  type QueueSort,
} from '../core/verdict/index.ts';
import { activeStatusIn } from './active.ts';
import { Card, DataTable, StateLabel, type TableColumn } from './components/index.ts';
import { isStale, latestPair, type PairResponse, type ServerOverview } from './state.ts';
import { countText } from './format.ts';
import { ItemLink } from './item-link.tsx';

export type QueueRow = NonNullable<ServerOverview['queues']>[number];

/** Number of queues, and of forwards, on the Now page. */
export const NOW_ROWS_MAX = 5;

/** Of many queues, the feed has only the worst. */
export const queuesIn = (pair: PairResponse): readonly QueueRow[] => activeStatusIn(pair)?.queues ?? [];

export const queueCountIn = (pair: PairResponse): number =>
  queuesIn(pair).length + (activeStatusIn(pair)?.moreQueues?.count ?? 0);

/** The time by which the pair dates its messages. */
export const pairTime = (pair = latestPair.value): number =>
  pair === null ? 0 : (activeStatusIn(pair)?.pairTime ?? pair.at);

/** Null if there are none. `except`: those among the open problems. */
export function NamedQueuesCard({
  pair,
  except,
}: Readonly<{ pair: PairResponse; except: readonly string[] }>): JSX.Element | null {
  const rows = queuesIn(pair).filter(({ name }) => !except.includes(name));
  if (rows.length === 0) return null;
  const all = rows.length > NOW_ROWS_MAX ? `all ${countText(queueCountIn(pair))} queues` : 'all queues';
  return (
    <Card
      title={except.length > 0 ? 'Other queues' : rows.length > NOW_ROWS_MAX ? 'Worst queues' : 'Queues'}
      aside={<a href="#queues">{all}</a>}
      isStale={isStale.value}
    >
      <div class="queues">
        <DataTable
          columns={NOW_COLUMNS}
          rows={sortQueues(rows, 'worst', pairTime(pair)).slice(0, NOW_ROWS_MAX)}
          keyOf={({ name }) => name}
        />
      </div>
    </Card>
  );
}

/** A standby does not have every number. */
export const knownText = (value: number | undefined, text = countText): string =>
  value === undefined ? '–' : text(value);

export const ageText = ({ oldestAt }: QueueRow): string =>
  oldestAt === null ? '–' : durationText(pairTime() - oldestAt);

export const fillText = ({ fill, messages }: QueueRow): string =>
  messages === 0 ? 'empty' : `${fill < 0.01 ? 'under 1' : Math.floor(fill * 100)}\u00a0% full`;

/** An operator or the producer has asked for the wait. */
export const isStallWanted = ({ stall }: QueueRow): boolean =>
  stall?.cause === 'paused' || stall?.cause === 'delayed';

/** `by`: the order that belongs to the column. */
export const QUEUE_COLUMNS: readonly (TableColumn<QueueRow> & Readonly<{ by: QueueSort }>)[] = [
  { name: 'queue', by: 'name', cell: ({ name }) => <ItemLink page="queues" name={name} /> },
  {
    name: 'state',
    by: 'worst',
    cell: (queue) => (
      <>
        <QueueState queue={queue} />
        {queueNotes(queue).map((note) => (
          <p class="soft" key={note}>
            {note}
          </p>
        ))}
      </>
    ),
  },
  { name: 'oldest', by: 'age', kind: 'n', cell: ageText },
  {
    name: 'consumers',
    by: 'consumers',
    kind: 'n',
    cell: ({ consumers, readers }) => countText(consumers ?? readers),
  },
  { name: 'in/s', by: 'in', kind: 'n', cell: ({ rates }) => knownText(rates?.received, rateText) },
  {
    name: 'acked/s',
    by: 'acknowledged',
    kind: 'n',
    cell: ({ rates }) => knownText(rates?.acknowledged, rateText),
  },
  {
    name: 'redelivered/s',
    by: 'redelivered',
    kind: 'n',
    cell: ({ rates }) => knownText(rates?.redelivered, rateText),
  },
  {
    name: 'dead',
    by: 'dead',
    kind: 'n named',
    cell: ({ deadLetters }) => (deadLetters === 0 ? null : countText(deadLetters)),
  },
  { name: 'ready', by: 'ready', kind: 'n', cell: ({ ready }) => knownText(ready) },
  {
    name: 'unacked',
    by: 'unacknowledged',
    kind: 'n',
    cell: ({ unacknowledged }) => knownText(unacknowledged),
  },
  { name: 'delayed', by: 'delayed', kind: 'n', cell: ({ delayed }) => knownText(delayed) },
  { name: 'queued', by: 'messages', kind: 'n', cell: ({ messages }) => countText(messages) },
];

const NOW_COLUMNS = QUEUE_COLUMNS.filter(
  ({ by }) => !['redelivered', 'ready', 'unacknowledged', 'delayed'].includes(by),
);

function QueueState({ queue }: Readonly<{ queue: QueueRow }>): JSX.Element {
  const { state, messages, fill, stall } = queue;
  if (state === 'waits') return <StateLabel shape="off">not declared yet</StateLabel>;
  if (queue.mayBeInOtherProfile === true)
    return <StateLabel shape="off">{"not in this server's profile"}</StateLabel>;
  if (state === 'leftOver') return <StateLabel shape="off">no longer in any profile</StateLabel>;
  if (queue.isSuspended === true) return <StateLabel shape="wrong">collects nothing</StateLabel>;
  const isWrong =
    isQueueReportFull(queue) || (stall && !isStallWanted(queue) && queueSeverity(queue, pairTime()) > 0);
  const cause = stall
    ? STALL_LABELS[stall.cause]
    : queue.isPaused === true
      ? STALL_LABELS.paused
      : queue.isParked === true
        ? 'parked'
        : null;
  return (
    <StateLabel shape={isWrong ? 'wrong' : cause !== null || messages === 0 ? 'off' : 'on'}>
      {cause === null ? fillText(queue) : fill < 0.5 ? cause : `${cause}, ${fillText(queue)}`}
    </StateLabel>
  );
}
