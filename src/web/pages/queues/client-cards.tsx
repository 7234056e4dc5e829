/** The consumers and the producers of a queue. */
import type { JSX } from 'preact';
import { countWithNoun, durationText, visibleText, PROTOCOLS } from '../../../base/index.ts';
import { post } from '../../api.ts';
import {
  Card,
  StateLabel,
  CommandButton,
  DataTable,
  NameText,
  type TableColumn,
} from '../../components/index.ts';
import { countText } from '../../format.ts';
import { clientAddress, ItemLink, nameText } from '../../item-link.tsx';
import type { ResponseTo } from '../../responses.ts';
import { whyForbidden } from '../../session.ts';
import { shownOf } from '../amqp-client.tsx';

export type QueueAnswer = ResponseTo<'GET /declared-queues'>;
type Clients = NonNullable<QueueAnswer['clients']>;
type Consumer = Clients['consumers'][number];
type Producer = Clients['producers'][number];

export function ClientCards({
  answer,
  isStale,
  changed,
}: Readonly<{ answer: QueueAnswer | null; isStale: boolean; changed: () => void }>): JSX.Element {
  const { clients, details, pairTime = 0 } = answer ?? {};
  const { consumers = [], consumerCount = 0, producers = [], producerCount = 0 } = clients ?? {};
  const others = details?.readers.filter(({ isConnected }) => !isConnected) ?? [];
  const ago = (at: number | null): string => (at === null ? 'never' : `${durationText(pairTime - at)} ago`);
  const consumerColumns: TableColumn<Consumer>[] = [
    ...WHO,
    {
      name: 'selector',
      kind: 'named',
      cell: ({ selector }) => selector && <code>{visibleText(selector)}</code>,
    },
    {
      name: 'last acknowledged',
      kind: 'named',
      cell: (one) => (one.isBrowser ? 'it only browses' : ago(one.lastAcknowledgedAt)),
    },
    { name: 'acknowledged', kind: 'n', cell: ({ acknowledged }) => countText(acknowledged) },
    { name: 'unacknowledged', kind: 'n', cell: ({ unacknowledged }) => countText(unacknowledged) },
    {
      name: 'commands',
      kind: 'act',
      cell: (one) =>
        !isForward(one) &&
        whyForbidden('decide') === null && <DisconnectButton consumer={one} changed={changed} />,
    },
  ];
  const producerColumns: TableColumn<Producer>[] = [
    ...WHO,
    {
      name: 'last sent',
      kind: 'named',
      cell: ({ lastSentAt, waitingSince }) =>
        waitingSince === undefined ? (
          ago(lastSentAt)
        ) : (
          <StateLabel shape="wrong">
            waiting for space for {durationText(Math.max(0, pairTime - waitingSince))}
          </StateLabel>
        ),
    },
    { name: 'sent', kind: 'n', cell: ({ sent }) => countText(sent) },
  ];
  return (
    <>
      <Card title="Consumers" aside={shownOf(consumers.length, consumerCount)} isStale={isStale}>
        {answer === null ? (
          <p class="soft">Not known yet.</p>
        ) : (
          <ClientTable columns={consumerColumns} rows={consumers} />
        )}
        {others.map(({ clientId }) => (
          <p key={clientId}>
            <ItemLink page="clients" name={clientId} /> is away.
          </p>
        ))}
      </Card>
      {clients === undefined || !details ? null : (
        <Card title="Producers" aside={shownOf(producers.length, producerCount)} isStale={isStale}>
          <ClientTable columns={producerColumns} rows={producers} />
        </Card>
      )}
    </>
  );
}

function ClientTable<T extends Consumer | Producer>({
  columns,
  rows,
}: Readonly<{ columns: readonly TableColumn<T>[]; rows: readonly T[] }>): JSX.Element {
  if (rows.length === 0) return <p>None is connected.</p>;
  // A client may have several consumers. An open dialog must stay with its client when the order changes.
  const keyOf = (row: T): string =>
    `${rows.filter(({ clientId }) => clientId === row.clientId).indexOf(row)}${clientAddress(row)}`;
  return (
    <div class="rows plain-rows">
      <DataTable columns={columns} rows={rows} keyOf={keyOf} />
    </div>
  );
}

const isForward = (client: Consumer | Producer): client is Consumer & { forward: string } =>
  'forward' in client;

const WHO: readonly TableColumn<Consumer | Producer>[] = [
  {
    name: 'client',
    cell: (client) =>
      isForward(client) ? (
        <ItemLink page="forwards" name={client.forward} />
      ) : (
        <a href={clientAddress(client)} onClick={() => scrollTo(0, 0)}>
          <NameText name={client.clientId} />
        </a>
      ),
  },
  {
    name: 'user',
    kind: 'named',
    cell: (client) => (isForward(client) ? null : client.user === null ? 'anonymous' : nameText(client.user)),
  },
  {
    name: 'address',
    cell: (client) => (
      <>
        {client.address}{' '}
        <span class="soft">{isForward(client) ? 'forward' : PROTOCOLS[client.protocol].title}</span>
      </>
    ),
  },
];

const DisconnectButton = ({
  consumer: { clientId, protocol, unacknowledged },
  changed,
}: Readonly<{ consumer: Consumer; changed: () => void }>): JSX.Element => (
  <CommandButton
    label="Disconnect …"
    title={`Disconnect ${nameText(clientId)}?`}
    act="Disconnect"
    run={() => post('/clients', { type: 'disconnect', clientId, ...(protocol !== 'mqtt' && { protocol }) })}
    closed={changed}
  >
    <p>
      Its {countWithNoun(unacknowledged, 'unacknowledged message')} will be delivered again. This also
      disconnects the client's other consumers and producers. Most clients reconnect immediately.
    </p>
  </CommandButton>
);
