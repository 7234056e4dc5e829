/** Lists the clients, with a search by part of their names and a choice of sort order. */
import { signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { AnswerTo } from '../answers.ts';
import { get } from '../api.ts';
import { ClientWaits, SLOW_CLIENTS } from '../client-waits.tsx';
import { Button, Is, Search, Select, Sheet, Table, Top, type Column } from '../parts/index.ts';
import { route } from '../state.ts';
import { SELDOM_MS, useAnswer } from '../use-answer.ts';
import { countText, dateText, shortText } from '../words.ts';
import { Client } from './client.tsx';
import { changesBetween, keptOf } from '../sorted-list.ts';

type Answer = AnswerTo<'GET /clients'> & Readonly<{ from: number; isSlowOnly: boolean }>;
type Row = Answer['clients'][number];

const ORDERS = { longest: 'longest queue first', away: 'longest away first', name: 'by name' } as const;
/** By their routes. */
const FILTERS = { clients: 'all clients', [SLOW_CLIENTS]: 'slow after a power cut' } as const;

/** These are kept while the user views a single client. `from`: number of clients on the previous pages. */
const search = signal('');
const sort = signal<keyof typeof ORDERS>('longest');
const FIRST = { after: null, from: 0 } as const;
const isSlowOnly = signal(false);
const part = signal<Readonly<{ after: string | null; from: number }>>(FIRST);

export function Clients(): JSX.Element {
  const [, clientId] = /^clients\/(.+)$/.exec(route.value) ?? [];
  if (clientId !== undefined && route.value !== SLOW_CLIENTS)
    return <Client key={clientId} clientId={decoded(clientId)} />;
  if (isSlowOnly.peek() !== (route.value === SLOW_CLIENTS)) {
    isSlowOnly.value = route.value === SLOW_CLIENTS;
    part.value = FIRST;
  }
  return <List />;
}

/** The URL may have been typed by hand, with a `%` that is part of the client ID. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function List(): JSX.Element {
  const slowFailover = isSlowOnly.value ? 'yes' : null;
  const query = {
    slowFailover,
    search: search.value,
    sort: sort.value,
    after: part.value.after,
    all: 'yes',
    on: 'active',
  };
  const { from } = part.value;
  const ask = async (): Promise<Answer> => ({
    ...(await get('/clients', query)),
    from,
    isSlowOnly: slowFailover !== null,
  });
  const { answer, question, isOld } = useAnswer(JSON.stringify(query), ask, SELDOM_MS);
  const { counts } = answer ?? {};
  return (
    <>
      <Top
        title="Clients"
        aside={
          answer === null
            ? 'Waiting for the first answer …'
            : counts && `${countText(counts.connected)} connected, ${countText(counts.away)} away`
        }
      >
        <Search
          name="Search clients"
          value={search.value}
          set={(text) => {
            search.value = text;
            part.value = FIRST;
          }}
        />
        <Select
          name="Filter"
          value={isSlowOnly.value ? SLOW_CLIENTS : 'clients'}
          choices={FILTERS}
          set={(filter) => (location.hash = filter)}
        />
        <Select
          name="Order"
          value={sort.value}
          choices={ORDERS}
          set={(order) => {
            sort.value = order;
            part.value = FIRST;
          }}
        />
      </Top>
      <ClientWaits />
      {answer === null ? null : <Found key={question} answer={answer} isOld={isOld} />}
    </>
  );
}

/** Rows keep their places until the user sorts them again. */
export function Found({ answer, isOld }: Readonly<{ answer: Answer; isOld: boolean }>): JSX.Element {
  const { clients, next, from, matches, isPartial = false, counts } = answer;
  const places = useSignal(clients);
  useEffect(() => void (places.value = keptOf(places.peek(), clients)), [clients]);
  const changes = changesBetween(places.value.map(nameOf), clients.map(nameOf));
  const rows = places.value.map(
    (row) => clients.find(({ clientId }) => clientId === row.clientId) ?? { ...row, isGone: true },
  );
  // An older release ignores the filter.
  if (answer.isSlowOnly && answer.waits === undefined)
    return (
      <Sheet isOld={isOld}>
        <p>The active server runs an older release that can't find these clients. Upgrade it.</p>
      </Sheet>
    );
  const isWhole = from === 0 && next === null;
  const shown = isWhole
    ? countText(clients.length)
    : `${countText(from + 1)} to ${countText(from + clients.length)}`;
  // An older release does not report the total.
  const all = isWhole ? counts && counts.connected + counts.away : matches;
  const title = all === undefined ? shown : `${shown} of ${countText(all)}`;
  return (
    <Sheet
      title={title}
      isOld={isOld}
      aside={
        changes === 0 ? null : (
          <Button press={() => (places.value = clients)}>
            {changes === 1 ? '1 change' : `${changes} changes`}: sort again
          </Button>
        )
      }
    >
      {isPartial ? (
        <p>
          There are too many clients to search them all, so these are only the first matches. Type more of the
          name.
        </p>
      ) : null}
      {rows.length === 0 ? (
        <p>{search.value === '' && !answer.isSlowOnly ? 'There are no clients.' : 'No client matches.'}</p>
      ) : null}
      {rows.length === 0 ? null : <Table columns={COLUMNS} rows={rows} keyOf={nameOf} />}
      {isWhole ? null : (
        <div class="bar">
          {from === 0 ? null : <Button press={() => turnTo(FIRST)}>First page</Button>}
          {next === null ? null : (
            <Button press={() => turnTo({ after: next, from: from + clients.length })}>Next page</Button>
          )}
        </div>
      )}
    </Sheet>
  );
}

function turnTo(next: typeof part.value): void {
  part.value = next;
  scrollTo(0, 0);
}

const nameOf = ({ clientId }: Row): string => clientId;

type Shown = Row & Readonly<{ isGone?: boolean }>;
const COLUMNS: readonly Column<Shown>[] = [
  { name: 'client', cell: ({ clientId }) => <ClientLink clientId={clientId} /> },
  {
    name: 'user',
    cell: ({ user }) => (user === null ? <span class="soft">anonymous</span> : <Marked text={user} />),
  },
  { name: 'connection', cell: (row) => <Connected row={row} /> },
  { name: 'after a power cut', kind: 'named', cell: ({ powerCut }) => powerCut?.text },
  { name: 'subscriptions', kind: 'n', cell: ({ subscriptions }) => countText(subscriptions) },
  { name: 'queued', kind: 'n', cell: ({ queuedMessages }) => countText(queuedMessages) },
];

export const ClientLink = ({ clientId }: Readonly<{ clientId: string }>): JSX.Element => (
  <a href={`#clients/${encodeURIComponent(clientId)}`}>
    <Marked text={shortText(clientId)} />
  </a>
);

function Connected({ row: { address, unusedSince, isGone = false } }: Readonly<{ row: Shown }>): JSX.Element {
  if (isGone) return <Is shape="off">no longer in this list</Is>;
  if (address === null)
    return (
      <Is shape="off">{unusedSince === null ? 'not connected' : `away since ${dateText(unusedSince)}`}</Is>
    );
  return (
    <Is shape="on">
      from <Marked text={address.replace(/:\d+$/, '')} />
    </Is>
  );
}

/** Highlights the part that matches the search. */
function Marked({ text }: Readonly<{ text: string }>): JSX.Element {
  const at = search.value === '' ? -1 : text.toLowerCase().indexOf(search.value.toLowerCase());
  if (at < 0) return <>{text}</>;
  const end = at + search.value.length;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, end)}</mark>
      {text.slice(end)}
    </>
  );
}
