/** One client: how it is connected, why it last disconnected, its session and its subscriptions. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { AnswerTo } from '../answers.ts';
import { get, post } from '../api.ts';
import { Button, Dialog, Facts, Sheet, Table, Top, Two, type Column } from '../parts/index.ts';
import { whyNot } from '../session.ts';
import { useAnswer } from '../use-answer.ts';
import { countText, dateText, sentence, shortText, sizeText } from '../words.ts';

type Answer = AnswerTo<'GET /clients'>;
type Row = Answer['clients'][number];
type Details = NonNullable<Answer['details']>;
type Filter = Details['filters'][number];
type Fact = readonly [string, string | null];

export function Client({ clientId }: Readonly<{ clientId: string }>): JSX.Element {
  const { answer, isOld, again } = useAnswer(clientId, () =>
    get('/clients', { clientId, all: 'yes', on: 'active' }),
  );
  // Fixed when the dialog opens, because the client may connect or disconnect while it is open.
  const asking = useSignal<Readonly<{ order: 'disconnect' | 'end'; row: Row }> | null>(null);
  const [row = null] = answer?.clients ?? [];
  const details = answer?.details ?? null;
  const ask = (order: 'disconnect' | 'end') => (): void => {
    if (row !== null) asking.value = { order, row };
  };
  const silent = isOld ? 'Unavailable while the servers are not responding' : null;
  const close = (): void => {
    asking.value = null;
    again();
  };
  return (
    <>
      <Top
        title={shortText(clientId)}
        aside={answer === null ? 'Waiting for the first answer …' : presence(row)}
      >
        <Button why={silent ?? whyNotDisconnected(row)} press={ask('disconnect')}>
          Disconnect …
        </Button>
        <Button why={silent ?? whyNotEnded(row)} press={ask('end')}>
          End the session …
        </Button>
      </Top>
      <Two>
        <Sheet title="Client" aside={<a href="#clients">all clients</a>} isOld={isOld}>
          <Facts rows={[...connectionFacts(details), ...sessionFacts(row)]} />
        </Sheet>
        <Sheet title="Subscriptions" aside={shownOf(row, details)} isOld={isOld}>
          {details?.filters.length === 0 ? (
            <p>None</p>
          ) : (
            <Table columns={FILTERS} rows={details?.filters ?? []} keyOf={({ filter }) => filter} />
          )}
        </Sheet>
      </Two>
      {asking.value?.order === 'disconnect' ? <Disconnect row={asking.value.row} close={close} /> : null}
      {asking.value?.order === 'end' ? <End row={asking.value.row} close={close} /> : null}
    </>
  );
}

type Asked = Readonly<{ row: Row; close: () => void }>;

const Disconnect = ({ row: { clientId, queuedMessages, isDurable }, close }: Asked): JSX.Element => (
  <Dialog
    title={`Disconnect ${shortText(clientId)}?`}
    act="Disconnect"
    run={() => ordered({ type: 'disconnect', clientId })}
    close={close}
  >
    <p>
      Its session {queuedMessages === 0 ? '' : `with ${messagesText(queuedMessages)} `}
      {isDurable === false ? 'ends' : 'stays'}. Most clients reconnect immediately.
    </p>
  </Dialog>
);

export const End = ({ row: { clientId, queuedMessages, subscriptions }, close }: Asked): JSX.Element => (
  <Dialog
    title={`End the session of ${shortText(clientId)}?`}
    act="End the session"
    run={() => ordered({ type: 'end', clientId })}
    close={close}
    name={shortText(clientId)}
  >
    <p>
      This deletes {messagesText(queuedMessages)} and{' '}
      {subscriptions === 1 ? '1 subscription' : `${countText(subscriptions)} subscriptions`}.
    </p>
  </Dialog>
);

/** Returns the reason if it was refused. */
async function ordered(
  order: Readonly<{ type: 'disconnect' | 'end'; clientId: string }>,
): Promise<string | null> {
  const report = await post('/clients', order);
  return report.kind === 'done' ? null : sentence(report.why);
}

function whyNotDisconnected(row: Row | null): string | null {
  return whyNot('decide') ?? (row?.address == null ? 'It is not connected' : null);
}

function whyNotEnded(row: Row | null): string | null {
  const role = whyNot('decide');
  if (role !== null) return role;
  if (row === null) return 'It has no session';
  return row.isDurable === false ? 'Its session ends with its connection' : null;
}

function presence(row: Row | null): string {
  if (row === null) return 'not connected, no session';
  const { address, unusedSince } = row;
  if (address !== null) return 'connected';
  return unusedSince === null ? 'not connected' : `away since ${dateText(unusedSince)}`;
}

function connectionFacts(details: Details | null): readonly Fact[] {
  if (details === null) return [];
  const { connection, left } = details;
  const { since = null, protocol = null, keepAliveSeconds = 0 } = connection ?? {};
  return [
    ['connected', since === null ? null : `since ${dateText(since)}`],
    ['protocol', protocol],
    [
      'keep-alive',
      connection === null ? null : keepAliveSeconds === 0 ? 'none' : `${keepAliveSeconds}\u00a0s`,
    ],
    [connection === null ? 'disconnected' : 'last disconnected', left === null ? null : dateText(left.at)],
    ['why', left === null ? null : sentence(left.why)],
  ];
}

function sessionFacts(row: Row | null): readonly Fact[] {
  if (row === null) return [];
  const { address, user, queuedMessages, queuedBytes } = row;
  return [
    ['address', address],
    ['power cut', row.powerCut?.text ?? null],
    ['user', user ?? 'none: an anonymous client'],
    [
      'queued',
      queuedMessages === 0 ? 'nothing' : `${countText(queuedMessages)} messages, ${sizeText(queuedBytes)}`,
    ],
    ['session', endText(row)],
  ];
}

function endText({ isDurable, endsAt, unusedSince }: Row): string {
  if (isDurable === false) return 'ends with its connection';
  if (endsAt !== null) return `ends on ${dateText(endsAt)}, unless the client comes back`;
  return unusedSince === null ? 'outlives its connection' : 'kept until the client returns, never expires';
}

const messagesText = (count: number): string =>
  count === 1 ? '1 queued message' : `${countText(count)} queued messages`;

/** Null if all are shown. */
function shownOf(row: Row | null, details: Details | null): string | null {
  const [shown, all] = [details?.filters.length ?? 0, row?.subscriptions ?? 0];
  return shown < all ? `the first ${shown} of ${countText(all)}` : null;
}

const FILTERS: readonly Column<Filter>[] = [
  { name: 'filter', cell: ({ filter }) => <code>{filter}</code> },
  { name: 'QoS', kind: 'n', cell: ({ qos }) => qos },
];
