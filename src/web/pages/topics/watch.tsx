/** Watches a filter, and lists its latest messages, newest first. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { countWithNoun } from '../../../base/index.ts';
import {
  Button,
  Card,
  DataTable,
  MessageDetails,
  MessagePreview,
  StateLabel,
  TextField,
  NameText,
  type TableColumn,
} from '../../components/index.ts';
import { asSentence, timeText } from '../../format.ts';
import type { MessageView } from '../../../reports/index.ts';
import { followWatch } from './follow-watch.ts';

const ROWS_MAX = 100;

/** `number`: counts the messages of this watch. */
type Row = Readonly<{ number: number; message: MessageView }>;
type Seen = Readonly<{ rows: readonly Row[]; count: number; dropped: number; hasGap: boolean }>;
const NOTHING: Seen = { rows: [], count: 0, dropped: 0, hasGap: false };

export function WatchCard(): JSX.Element {
  const typed = useSignal('#');
  /** The filter that is being watched. */
  const filter = useSignal<string | null>(null);
  const isLive = useSignal(false);
  const refusal = useSignal('');
  const seen = useSignal(NOTHING);
  const open = useSignal<Row | null>(null);
  useEffect(() => {
    if (filter.value === null) return;
    const controller = new AbortController();
    const events = {
      started: (): void => void (isLive.value = true),
      received: (messages: readonly MessageView[], dropped: number): void => {
        if (messages.length > 0) seen.value = withMessages(seen.value, messages, dropped);
      },
      interrupted: (): void => {
        if (isLive.value) seen.value = { ...seen.value, hasGap: true };
        isLive.value = false;
      },
    };
    void followWatch(filter.value, events, controller.signal).then((why) => {
      if (why === null || controller.signal.aborted) return;
      refusal.value = asSentence(why);
      filter.value = null;
    });
    return () => controller.abort();
  }, [filter.value]);
  const toggle = (event: Event): void => {
    event.preventDefault();
    if (filter.value === null) [seen.value, open.value] = [NOTHING, null];
    refusal.value = '';
    isLive.value = false;
    filter.value = filter.value === null ? typed.value : null;
  };
  const { rows, count } = seen.value;
  const state = (
    <StateLabel shape={isLive.value ? 'on' : 'off'}>
      {isLive.value ? 'watching' : 'waiting for an active server'}
    </StateLabel>
  );
  return (
    <Card title="Watch" aside={filter.value === null ? null : state}>
      <div class="stack">
        <form class="bar inline" onSubmit={toggle}>
          <TextField name="Filter" value={typed.value} set={(text) => (typed.value = text)} />
          <button type="submit">{filter.value === null ? 'Start' : 'Stop'}</button>
        </form>
        <p role="status">{refusal.value === '' ? missingText(seen.value) : refusal}</p>
        {open.value === null ? null : (
          <MessageDetails key={open.value.number} message={open.value.message}>
            <Button press={() => (open.value = null)}>Close</Button>
          </MessageDetails>
        )}
        {rows.length === 0 ? null : (
          <div class="rows">
            <DataTable
              columns={columnsOf((row) => (open.value = row))}
              rows={rows}
              keyOf={({ number }) => String(number)}
            />
          </div>
        )}
        <p class="soft">{summaryText(count, filter.value !== null)}</p>
      </div>
    </Card>
  );
}

function withMessages(seen: Seen, messages: readonly MessageView[], dropped: number): Seen {
  const added = messages.map((message, n) => ({ number: seen.count + n, message })).reverse();
  const rows = [...added, ...seen.rows].slice(0, ROWS_MAX);
  return { ...seen, rows, count: seen.count + messages.length, dropped: seen.dropped + dropped };
}

const missingText = ({ dropped, hasGap }: Seen): string =>
  [
    ...(dropped === 0
      ? []
      : [
          `${countWithNoun(dropped, 'message')} not shown: too many for this watch. Subscribers are not affected.`,
        ]),
    ...(hasGap ? ['The watch was interrupted, so messages may be missing.'] : []),
  ].join(' ');

function summaryText(count: number, isWatching: boolean): string {
  if (count > ROWS_MAX) return `The latest ${ROWS_MAX} of ${countWithNoun(count, 'message')}`;
  if (count > 0) return countWithNoun(count, 'message');
  return isWatching
    ? 'No messages yet.'
    : 'Shows messages as they are published, without taking them from anybody.';
}

const columnsOf = (show: (row: Row) => void): readonly TableColumn<Row>[] => [
  {
    name: 'topic',
    cell: (row) => (
      <button type="button" class="link" onClick={() => show(row)}>
        <NameText name={row.message.topic} />
      </button>
    ),
  },
  { name: 'payload', cell: ({ message }) => <MessagePreview message={message} /> },
  { name: 'time', kind: 'n', cell: ({ message }) => timeText(message.at ?? 0) },
];
