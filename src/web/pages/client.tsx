/** One client: how it is connected, why it last disconnected, its session, subscriptions and messages. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { jmsProtocolText, countWithNoun } from '../../base/index.ts';
import { stallText } from '../../core/verdict/index.ts';
import type { ResponseTo } from '../responses.ts';
import { get, post } from '../api.ts';
import {
  Button,
  Dialog,
  FactList,
  Card,
  DataTable,
  PageTitle,
  TwoColumns,
  type TableColumn,
} from '../components/index.ts';
import { whyForbidden } from '../session.ts';
import { usePolling } from '../use-polling.ts';
import { awayText, countText, localDateText, asSentence, shortText, sizeText } from '../format.ts';
import { DurablesCard, LinksCard, shownOf } from './amqp-client.tsx';
import { SentToCard, trafficFacts } from './client-traffic.tsx';
import { MessagesCard, useBrowsing } from './messages/index.ts';

type ClientsResponse = ResponseTo<'GET /clients'>;
type Row = ClientsResponse['clients'][number];
type Details = NonNullable<ClientsResponse['details']>;
type Filter = Details['filters'][number];
type Fact = readonly [string, string | null];

export function ClientPage({ clientId, protocol }: Pick<Row, 'clientId' | 'protocol'>): JSX.Element {
  const { data, isStale, refresh } = usePolling(clientId, () =>
    get('/clients', { clientId, protocol: protocol ?? null, all: 'yes', on: 'active' }),
  );
  // Fixed when the dialog opens, because the client may connect or disconnect while it is open.
  const dialog = useSignal<Readonly<{ command: 'disconnect' | 'end'; row: Row }> | null>(null);
  const messages = useBrowsing({ source: 'session', name: clientId });
  const [row = null] = data?.clients ?? [];
  const details = data?.details ?? null;
  const { amqp, sentTo = [] } = details ?? {};
  const openDialog = (command: 'disconnect' | 'end') => (): void => {
    if (row !== null) dialog.value = { command, row };
  };
  const whyUnavailable = isStale ? 'Unavailable while the servers are not responding' : null;
  const close = (): void => {
    dialog.value = null;
    refresh();
  };
  return (
    <>
      <PageTitle
        title={shortText(clientId)}
        aside={data === null ? 'Waiting for the first answer …' : presence(row)}
      >
        <Button why={whyUnavailable ?? whyNotDisconnected(row)} press={openDialog('disconnect')}>
          Disconnect …
        </Button>
        <Button why={whyUnavailable ?? whyNotEnded(row)} isDestructive press={openDialog('end')}>
          End the session …
        </Button>
      </PageTitle>
      <TwoColumns>
        <Card title="Client" aside={<a href="#clients">all clients</a>} isStale={isStale}>
          <FactList
            rows={[
              ...connectionFacts(details),
              ...sessionFacts(row),
              ...trafficFacts(row?.traffic),
              ...flowFacts(details?.flow),
            ]}
          />
        </Card>
        {amqp === undefined ? (
          <Card
            title="Subscriptions"
            aside={shownOf(details?.filters.length ?? 0, row?.subscriptions ?? 0)}
            isStale={isStale}
          >
            {details?.filters.length === 0 ? (
              <p>None</p>
            ) : (
              <DataTable columns={FILTERS} rows={details?.filters ?? []} keyOf={({ filter }) => filter} />
            )}
          </Card>
        ) : (
          <LinksCard amqp={amqp} isStale={isStale} />
        )}
      </TwoColumns>
      {sentTo.length === 0 ? null : <SentToCard sentTo={sentTo} isStale={isStale} />}
      {amqp === undefined ? null : <DurablesCard amqp={amqp} isStale={isStale} />}
      {row === null || amqp !== undefined ? null : (
        <MessagesCard title="Messages" browsing={messages} count={row.queuedMessages} />
      )}
      {dialog.value?.command === 'disconnect' ? (
        <DisconnectDialog row={dialog.value.row} close={close} />
      ) : null}
      {dialog.value?.command === 'end' ? <EndSessionDialog row={dialog.value.row} close={close} /> : null}
    </>
  );
}

type CommandDialogProps = Readonly<{ row: Row; close: () => void }>;

const DisconnectDialog = ({
  row: { clientId, protocol, queuedMessages, isDurable },
  close,
}: CommandDialogProps): JSX.Element => (
  <Dialog
    title={`Disconnect ${shortText(clientId)}?`}
    act="Disconnect"
    run={() => sendCommand({ type: 'disconnect', clientId, protocol })}
    close={close}
  >
    <p>
      Its session {queuedMessages === 0 ? '' : `with ${messagesText(queuedMessages)} `}
      {!isDurable ? 'ends' : 'stays'}. Most clients reconnect immediately.
    </p>
  </Dialog>
);

export const EndSessionDialog = ({
  row: { clientId, protocol, queuedMessages, subscriptions },
  close,
}: CommandDialogProps): JSX.Element => (
  <Dialog
    title={`End the session of ${shortText(clientId)}?`}
    act="End the session"
    isDestructive
    run={() => sendCommand({ type: 'end', clientId, protocol })}
    close={close}
    name={shortText(clientId)}
  >
    <p>
      This deletes {messagesText(queuedMessages)} and{' '}
      {protocol !== undefined
        ? 'all its durable subscriptions'
        : countWithNoun(subscriptions, 'subscription')}
      .
    </p>
  </Dialog>
);

/** Returns the reason if it was refused. */
async function sendCommand(
  command: Readonly<{ type: 'disconnect' | 'end' }> & Pick<Row, 'clientId' | 'protocol'>,
): Promise<string | null> {
  const report = await post('/clients', command);
  return report.kind === 'done' ? null : asSentence(report.why);
}

function whyNotDisconnected(row: Row | null): string | null {
  return whyForbidden('decide') ?? (row?.address == null ? 'It is not connected' : null);
}

function whyNotEnded(row: Row | null): string | null {
  const role = whyForbidden('decide');
  if (role !== null) return role;
  if (row === null) return 'It has no session';
  return !row.isDurable ? 'Its session ends with its connection' : null;
}

function presence(row: Row | null): string {
  if (row === null) return 'not connected, no session';
  return row.address === null ? awayText(row) : 'connected';
}

function connectionFacts(details: Details | null): readonly Fact[] {
  if (details === null) return [];
  const { connection, left } = details;
  const { since = null, protocol = null, keepAliveSeconds = 0 } = connection ?? {};
  return [
    ['connected', since === null ? null : `since ${localDateText(since)}`],
    ['protocol', protocol ?? (details.amqp === undefined ? null : jmsProtocolText('amqp', false))],
    ['connections', (details.amqp?.connections ?? 0) > 1 ? countText(details.amqp?.connections ?? 0) : null],
    [
      'keep-alive',
      connection === null ? null : keepAliveSeconds === 0 ? 'none' : `${keepAliveSeconds}\u00a0s`,
    ],
    [
      connection === null ? 'disconnected' : 'last disconnected',
      left === null ? null : localDateText(left.at),
    ],
    ['why', left === null ? null : asSentence(left.why)],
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
      queuedMessages === 0
        ? 'nothing'
        : `${countWithNoun(queuedMessages, 'message')}, ${sizeText(queuedBytes)}`,
    ],
    ['session', endText(row)],
  ];
}

function flowFacts(flow: Details['flow']): readonly Fact[] {
  if (flow === undefined || flow.ready + flow.unacknowledged + flow.acknowledged === 0) return [];
  const { ready, unacknowledged, acknowledged, lastAcknowledgedAt, stall } = flow;
  const last = lastAcknowledgedAt === null ? '' : `, the last at ${localDateText(lastAcknowledgedAt)}`;
  return [
    [
      'delivery',
      `${countText(ready)} ready, ${countText(unacknowledged)} unacknowledged, ${countText(acknowledged)} acknowledged${last}`,
    ],
    ['not moving', stall && asSentence(stallText(stall))],
  ];
}

function endText({ isDurable, endsAt, unusedSince }: Row): string {
  if (!isDurable) return 'ends with its connection';
  if (endsAt !== null) return `lasts until ${localDateText(endsAt)}, unless the client comes back`;
  return unusedSince === null ? 'outlives its connection' : 'kept until the client returns, never expires';
}

const messagesText = (count: number): string =>
  count === 1 ? '1 queued message' : `${countText(count)} queued messages`;

const FILTERS: readonly TableColumn<Filter>[] = [
  { name: 'filter', cell: ({ filter }) => <code>{filter}</code> },
  { name: 'QoS', kind: 'n', cell: ({ qos }) => qos },
];
