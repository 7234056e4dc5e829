/** The cards that only an AMQP client's page has: its links and its durable subscriptions. */
import type { JSX } from 'preact';
import type { ResponseTo } from '../responses.ts';
import { Card, DataTable, type TableColumn } from '../components/index.ts';
import { countText, localDateText } from '../format.ts';
import { itemAddress, nameText } from '../item-link.tsx';

type Amqp = NonNullable<NonNullable<ResponseTo<'GET /clients'>['details']>['amqp']>;
type Link = Amqp['links'][number] & Readonly<{ key: string }>;
type Durable = Amqp['durables'][number];
type CardProps = Readonly<{ amqp: Amqp; isStale: boolean }>;

/** Null if all are shown. */
export const shownOf = (shown: number, all: number): string | null =>
  shown < all ? `the first ${shown} of ${countText(all)}` : null;

export function LinksCard({ amqp: { links, linkCount }, isStale }: CardProps): JSX.Element {
  // Two connections may use the same names.
  const rows = links.map((link, n) => ({ key: String(n), ...link }));
  return (
    <Card title="Producers and consumers" aside={shownOf(links.length, linkCount)} isStale={isStale}>
      {rows.length === 0 ? <p>None</p> : <DataTable columns={LINKS} rows={rows} keyOf={({ key }) => key} />}
    </Card>
  );
}

export const DurablesCard = ({ amqp: { durables, durableCount }, isStale }: CardProps): JSX.Element => (
  <Card title="Durable subscriptions" aside={shownOf(durables.length, durableCount)} isStale={isStale}>
    {durables.length === 0 ? (
      <p>None</p>
    ) : (
      <DataTable columns={DURABLES} rows={durables} keyOf={({ queue }) => queue} />
    )}
  </Card>
);

const Selection = ({ from, selector }: Readonly<{ from: string; selector: string | null }>): JSX.Element => (
  <>
    <code>{nameText(from)}</code>
    {selector === null ? null : (
      <>
        {' '}
        where <code>{nameText(selector)}</code>
      </>
    )}
  </>
);

const LINKS: readonly TableColumn<Link>[] = [
  {
    name: 'address',
    cell: ({ address, selector }) =>
      address === null ? (
        <span class="soft">in each message</span>
      ) : (
        <Selection from={address} selector={selector} />
      ),
  },
  { name: 'role', cell: ({ role }) => role },
  { name: 'credit', kind: 'n', cell: ({ credit }) => countText(credit) },
  { name: 'unsettled', kind: 'n', cell: ({ unsettled }) => countText(unsettled) },
];

const DURABLES: readonly TableColumn<Durable>[] = [
  { name: 'name', cell: ({ name, queue }) => <a href={itemAddress('queues', queue)}>{nameText(name)}</a> },
  { name: 'topic', cell: ({ filter, selector }) => <Selection from={filter} selector={selector} /> },
  {
    name: 'use',
    cell: ({ unusedSince }) =>
      unusedSince === null ? 'in use' : `unused since ${localDateText(unusedSince)}`,
  },
  { name: 'queued', kind: 'n', cell: ({ messages }) => countText(messages) },
];
