/** The topics that are in use, with their subscribers, producers and busiest senders. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { countWithNoun, PROTOCOLS } from '../../../base/index.ts';
import { get } from '../../api.ts';
import { Card, DataTable, NameText, SearchField, type TableColumn } from '../../components/index.ts';
import { countText } from '../../format.ts';
import { clientAddress, itemAddress } from '../../item-link.tsx';
import type { ResponseTo } from '../../responses.ts';
import { activeServer } from '../../state.ts';
import { SLOW_POLL_MS, usePolling } from '../../use-polling.ts';
import { ratesText } from '../client-traffic.tsx';
import { topicLink } from './retained-level.ts';

type Topic = ResponseTo<'GET /topics'>['topics'][number];
type User = Topic['subscribers']['first'][number];

const KINDS = { subscription: 'durable subscription', queue: 'queue', forward: 'forward' } as const;

const isFilter = (topic: string): boolean => /[+#]/.test(topic);

const COLUMNS: readonly TableColumn<Topic>[] = [
  { name: 'topic', cell: (topic) => <TopicName {...topic} /> },
  // Those with a wildcard are in the row of their filter.
  {
    name: 'subscribers',
    kind: 'named',
    cell: ({ subscribers }) => <Users {...subscribers} none="none by exact name" />,
  },
  { name: 'producers', kind: 'named', cell: ({ producers }) => <Users {...producers} none="none known" /> },
  {
    name: 'busiest senders',
    kind: 'named',
    cell: ({ filter, senders }) => (isFilter(filter) ? null : <Senders {...senders} />),
  },
];

export function UsedTopicsCard(): JSX.Element {
  const search = useSignal('');
  const { data, isStale } = usePolling(
    `${activeServer.value} ${search.value}`,
    () => get('/topics', { search: search.value, sort: 'in', on: 'active' }),
    SLOW_POLL_MS,
  );
  const field = (
    <SearchField name="Search topics" value={search.value} set={(text) => (search.value = text)} />
  );
  return (
    <Card title="Topics in use" aside={field} isStale={isStale}>
      {data === null ? (
        <p class="soft">Not known yet.</p>
      ) : data.topics.length === 0 ? (
        <p>
          {search.value === '' ? 'No topic has a subscriber, a producer or a sender.' : 'No topic matches.'}
        </p>
      ) : (
        <div class="used-topics plain-rows">
          <DataTable columns={COLUMNS} rows={data.topics} keyOf={({ filter }) => filter} />
        </div>
      )}
      {data?.hasMore === true ? <p class="soft">There are more. Search for a part of a name.</p> : null}
    </Card>
  );
}

const TopicName = ({ filter, name }: Topic): JSX.Element => (
  <>
    {isFilter(filter) ? (
      <NameText name={name} />
    ) : (
      <a href={topicLink(filter)}>
        <NameText name={name} />
      </a>
    )}
    {name === filter ? null : (
      <p class="soft">
        in MQTT: <NameText name={filter} />
      </p>
    )}
  </>
);

const Users = ({ count, first, none }: Topic['subscribers'] & Readonly<{ none: string }>): JSX.Element => (
  <>
    {count === 0 ? <span class="soft">{none}</span> : null}
    {first.map((user, n) => (
      <p key={n}>
        <a href={addressOf(user)} onClick={() => scrollTo(0, 0)}>
          <NameText name={user.name} />
        </a>{' '}
        <span class="soft">{noteOf(user)}</span>
      </p>
    ))}
    {count > first.length ? <p class="soft">and {countText(count - first.length)} more</p> : null}
  </>
);

const SENDERS_SHOWN = 3;

/** A server of the last release sends none of these. */
const Senders = ({ count = 0, busiest = [] }: Partial<Topic['senders']>): JSX.Element => (
  <>
    {count === 0 ? <span class="soft">none known</span> : null}
    {busiest.slice(0, SENDERS_SHOWN).map((sender) => (
      <p key={clientAddress(sender)}>
        <a href={clientAddress(sender)} onClick={() => scrollTo(0, 0)}>
          <NameText name={sender.clientId} />
        </a>{' '}
        <span class="soft">
          {sender.messagesPerSecond > 0 ? ratesText(sender) : countWithNoun(sender.messages, 'message')}
        </span>
      </p>
    ))}
    {count > SENDERS_SHOWN ? <p class="soft">and {countText(count - SENDERS_SHOWN)} more</p> : null}
  </>
);

const addressOf = ({ kind, name, protocol }: User): string =>
  kind === 'client'
    ? clientAddress({ clientId: name, protocol })
    : itemAddress(kind === 'forward' ? 'forwards' : 'queues', name);

const noteOf = ({ kind, protocol, queued = 0 }: User): string =>
  kind === 'client'
    ? PROTOCOLS[protocol ?? 'mqtt'].title
    : `${KINDS[kind]}, ${countWithNoun(queued, 'message')}`;
