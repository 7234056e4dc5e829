/** A card that shows queued messages page by page, without consuming them. */
import type { Signal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { countWithNoun } from '../../../base/index.ts';
import { Button, Card } from '../../components/index.ts';
import { countText, timeText } from '../../format.ts';
import { isStale } from '../../state.ts';
import { whyNotGranted } from './grants.ts';
import { MessageList } from './message-list.tsx';
import { FIRST_PAGE, queueOf, type BrowsedMessage, type Browsing, type MessagePage } from './use-browsing.ts';

/** What only the messages and dead letters of a queue have. */
export type MessageTools = Readonly<{
  search: ComponentChildren;
  /** The matches, which replace the page; null without a search. */
  found: readonly BrowsedMessage[] | null;
  /** The numbers of the messages that the user has ticked. */
  chosen: Signal<readonly number[]>;
  commands: ComponentChildren;
  commandsFor: (message: BrowsedMessage) => ComponentChildren;
  outcome: ComponentChildren;
  /** Reads the page and the matches again. */
  refresh: () => void;
}>;

type MessagesCardProps = Readonly<{
  title: string;
  browsing: Browsing;
  tools?: MessageTools | undefined;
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
  const { title, browsing, tools, count, commands, commandsFor = tools?.commandsFor, children } = props;
  const { where, page, problem, show } = browsing;
  const role = whyNotGranted('read', queueOf(where));
  const mayManage = whyNotGranted('manage', queueOf(where)) === null;
  const found = tools?.found ?? null;
  const messages = found ?? page?.messages;
  const hasContent = count > 0 || messages !== undefined;
  const canBrowse = hasContent && found === null;
  return (
    <Card title={title} aside={countWithNoun(count, 'message')} isStale={isStale.value}>
      {role !== null ? (
        <p class="soft">{hasContent ? `The messages are not shown. ${role}` : 'None'}</p>
      ) : (
        <div class="stack tools">
          {hasContent ? tools?.search : null}
          <div class={hasContent ? 'bar' : 'bar spread'}>
            {hasContent ? null : <p>None</p>}
            {canBrowse ? (
              <Button press={() => show(page?.starts ?? FIRST_PAGE)}>
                {page === null ? 'Show the messages' : 'Refresh'}
              </Button>
            ) : null}
            {/* Beside matches or ticks, "all" could be taken to mean only these. */}
            {mayManage && canBrowse && !tools?.chosen.value.length ? commands : null}
            {tools?.commands}
            {canBrowse ? (
              <span class="soft">
                {page === null
                  ? 'Looking consumes nothing. The event log records it.'
                  : `Page ${countText(page.starts.length)}, oldest first, as of ${timeText(page.at)}`}
              </span>
            ) : null}
          </div>
        </div>
      )}
      <p class="outcome" role="status">
        {problem}
      </p>
      {children}
      {tools?.outcome}
      {messages === undefined ? null : (
        <MessageList
          title={title}
          where={where}
          messages={messages}
          chosen={tools?.chosen}
          commandsFor={mayManage ? commandsFor : tools?.commandsFor}
        >
          {found === null && page !== null ? <PageEnd page={page} show={show} /> : null}
        </MessageList>
      )}
    </Card>
  );
}

function PageEnd({
  page: { messages, starts, next, total },
  show,
}: Readonly<{ page: MessagePage; show: Browsing['show'] }>): JSX.Element {
  const turn = (label: string, to: readonly number[] | null): JSX.Element => (
    // The button stays on the last page, so that it keeps the focus.
    <button type="button" aria-disabled={to === null || undefined} onClick={() => to !== null && show(to)}>
      {label}
    </button>
  );
  return (
    <>
      {messages.length > 0 ? null : <p>{total === 0 ? 'None' : 'This page has no messages any more.'}</p>}
      {starts.length === 1 && next === null ? null : (
        <div class="bar">
          {turn('First page', starts.length === 1 ? null : FIRST_PAGE)}
          {turn('Previous page', starts.length === 1 ? null : starts.slice(0, -1))}
          {turn('Next page', next === null ? null : [...starts, next])}
        </div>
      )}
    </>
  );
}
