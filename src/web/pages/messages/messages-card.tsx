/** A card that shows queued messages page by page, without consuming them. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { countWithNoun } from '../../../base/index.ts';
import {
  Button,
  Card,
  DataTable,
  MessagePreview,
  TopicText,
  type TableColumn,
} from '../../components/index.ts';
import { countText, eventTimeText, localDateText, sizeText, timeText } from '../../format.ts';
import { whyForbidden } from '../../session.ts';
import { isStale } from '../../state.ts';
import { OpenMessage } from './open-message.tsx';
import { FIRST_PAGE, type BrowsedMessage, type Browsing, type MessagePage } from './use-browsing.ts';

const DAY_MS = 86_400_000;

type MessagesCardProps = Readonly<{
  title: string;
  browsing: Browsing;
  /** The current number of messages. */
  count: number;
  /** Commands for all messages. */
  commands?: ComponentChildren;
  /** Commands for the open message. */
  commandsFor?: (message: BrowsedMessage) => ComponentChildren;
  /** The outcome of these commands. */
  children?: ComponentChildren;
}>;

export function MessagesCard(props: MessagesCardProps): JSX.Element {
  const { title, browsing, count, commands, children } = props;
  const { page, problem, show } = browsing;
  const role = whyForbidden('decide');
  const hasContent = count > 0 || page !== null;
  return (
    <Card title={title} aside={countWithNoun(count, 'message')} isStale={isStale.value}>
      {!hasContent ? (
        <p>None</p>
      ) : role !== null ? (
        <p class="soft">The messages are not shown. {role}</p>
      ) : (
        <div class="bar">
          <Button press={() => show(page?.starts ?? FIRST_PAGE)}>
            {page === null ? 'Show the messages' : 'Refresh'}
          </Button>
          {commands}
          <span class="soft">
            {page === null
              ? 'They stay where they are. The event log records that you looked.'
              : `Page ${countText(page.starts.length)}, oldest first, as of ${timeText(page.at)}`}
          </span>
        </div>
      )}
      <p class="outcome" role="status">
        {problem}
      </p>
      {children}
      {page === null ? null : <Messages {...props} page={page} />}
    </Card>
  );
}

function Messages({
  title,
  browsing: { where, show },
  commandsFor,
  page: { messages, starts, next, total },
}: MessagesCardProps & Readonly<{ page: MessagePage }>): JSX.Element {
  const openNumber = useSignal<number | null>(null);
  const open = messages.find(({ number }) => number === openNumber.value);
  const number: TableColumn<BrowsedMessage> = {
    name: 'message',
    cell: (message) => (
      <button
        type="button"
        class="link"
        aria-label={`Message ${message.number}`}
        aria-pressed={message === open}
        onClick={() => (openNumber.value = message === open ? null : message.number)}
      >
        {message.number}
      </button>
    ),
  };
  const columns = [number, TIME, TOPIC, ...(open === undefined ? [PAYLOAD] : []), SIZE];
  const turn = (label: string, to: readonly number[] | null): JSX.Element => (
    // The button stays on the last page, so that it keeps the focus.
    <button type="button" aria-disabled={to === null || undefined} onClick={() => to !== null && show(to)}>
      {label}
    </button>
  );
  return (
    <div class={open === undefined ? 'browse' : 'browse split'}>
      <div>
        {messages.length === 0 ? (
          <p>{total === 0 ? 'None' : 'This page has no messages any more.'}</p>
        ) : (
          <DataTable columns={columns} rows={messages} keyOf={(message) => String(message.number)} />
        )}
        {starts.length === 1 && next === null ? null : (
          <div class="bar">
            {turn('First page', starts.length === 1 ? null : FIRST_PAGE)}
            {turn('Previous page', starts.length === 1 ? null : starts.slice(0, -1))}
            {turn('Next page', next === null ? null : [...starts, next])}
          </div>
        )}
      </div>
      {open === undefined ? null : (
        <OpenMessage
          key={open.number}
          list={title}
          where={where}
          message={open}
          close={() => (openNumber.value = null)}
        >
          {commandsFor?.(open)}
        </OpenMessage>
      )}
    </div>
  );
}

const TIME: TableColumn<BrowsedMessage> = {
  name: 'time',
  cell: ({ at, deadLetter }) => {
    const time = deadLetter?.at ?? at;
    if (time === null) return <span class="soft">not recorded</span>;
    return Date.now() - time < DAY_MS ? eventTimeText(time) : localDateText(time);
  },
};
const TOPIC: TableColumn<BrowsedMessage> = {
  name: 'topic',
  cell: ({ topic }) => <TopicText topic={topic} />,
};
const PAYLOAD: TableColumn<BrowsedMessage> = {
  name: 'payload',
  cell: (message) => <MessagePreview message={message} />,
};
const SIZE: TableColumn<BrowsedMessage> = { name: 'size', kind: 'n', cell: ({ bytes }) => sizeText(bytes) };
