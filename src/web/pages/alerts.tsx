/** The Alerts page: who is told about problems, and the doctor's checks of both machines. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { otherServer } from '../../base/index.ts';
import { ItemLink } from '../item-link.tsx';
import type { ResponseTo } from '../responses.ts';
import { get, post } from '../api.ts';
import {
  StateLabel,
  CommandButton,
  Select,
  Card,
  DataTable,
  PageTitle,
  type TableColumn,
} from '../components/index.ts';
import { activeServer } from '../state.ts';
import { usePolling } from '../use-polling.ts';
import { localDateText } from '../format.ts';
import { withInstanceHint } from '../instance-hint.ts';
import { DoctorCard } from './doctor.tsx';

type Alert = ResponseTo<'GET /triggers'>['triggers'][number];

export const AlertsPage = (): JSX.Element => (
  <>
    <PageTitle title="Alerts" aside="and the doctor's findings" />
    <Alerts />
    <DoctorCard />
  </>
);

const nameOf = ({ name }: Alert): string => name;

/** In the profile, the event of queues has the name `named-queue`. */
const queueConditionText = (when: string): string =>
  when
    .replace(/^named-queue(?=,|$)/, 'a queue is half full or has dead letters')
    .replace(
      /^named-queue with queue (.+?), (?=(?:messages|age|consumers|deadLetters|cause) )/,
      'a queue $1 has ',
    )
    .replace(/^named-queue with (?!queue )/, 'a queue has ')
    .replace(/^named-queue with /, '')
    .replace(/^order\b/, 'a command')
    .replace(/^problem(?=,|$)/, 'there is an open problem');

const QUEUE_EXAMPLE = `triggers:
  depth:
    on: named-queue
    when: { queue: "ORDERS.*", messages: { above: 1000 } }
    for: 5 min
    message: { topic: alerts }`;

const ALERTS: readonly TableColumn<Alert & Readonly<{ refresh: () => void }>>[] = [
  { name: 'alert', cell: nameOf },
  {
    name: 'sent if',
    cell: ({ when, ways }) => `${queueConditionText(when)}, to ${ways.map(({ to }) => to).join(', ')}`,
  },
  { name: 'now', cell: (alert) => <Firing alert={alert} /> },
  { name: 'last', cell: (alert) => <Latest alert={alert} /> },
  { name: 'orders', kind: 'act', cell: (alert) => <Mute alert={alert} refresh={alert.refresh} /> },
];

function Alerts(): JSX.Element {
  const { data, isStale: areAlertsStale, refresh } = usePolling('', () => get('/triggers', { on: 'active' }));
  // The standby itself reports its services and needs.
  const standby = otherServer(activeServer.value ?? 'primary');
  const theirs = usePolling(standby, () => get('/triggers', { on: standby }));
  const rows = (data?.triggers ?? []).map((alert) => {
    const { open = [], openCount = 0 } =
      (theirs.isStale || theirs.data?.isServing ? null : theirs.data)?.triggers.find(
        ({ name }) => name === alert.name,
      ) ?? {};
    const there = open.map((one) => ({ ...one, subject: `${one.subject} on the ${standby}` }));
    return {
      ...alert,
      refresh,
      open: [...alert.open, ...there],
      openCount: alert.openCount + openCount,
    };
  });
  return (
    <Card title="Triggers" isStale={areAlertsStale}>
      {data === null ? <p class="soft">Not known yet.</p> : null}
      {data?.triggers.length === 0 ? (
        <p>
          {data.isQuarantined ? 'The pair is in quarantine' : 'The profile names no triggers'}, so nobody gets
          alerts.
        </p>
      ) : null}
      {rows.length === 0 ? null : <DataTable isEven columns={ALERTS} rows={rows} keyOf={nameOf} />}
      <div class="stack browse">
        <details>
          <summary>How to get alerts about queues</summary>
          <div class="stack">
            <p>
              For a recipient that a trigger already has, choose "Add an alert" on the page of a{' '}
              <a href="#queues">queue</a>. Otherwise add a trigger to the profile of either server, and run{' '}
              <code>{withInstanceHint('lockstep apply')}</code> there:
            </p>
            <pre class="payload">{QUEUE_EXAMPLE}</pre>
            <p>
              Other conditions are <code>age</code>, <code>consumers</code>, <code>deadLetters</code> and{' '}
              <code>cause</code>. Instead of a <code>message</code>, it can use an <code>email</code>, a{' '}
              <code>webhook</code> or a <code>script</code>.
            </p>
          </div>
        </details>
      </div>
    </Card>
  );
}

function Firing({ alert: { open, openCount } }: Readonly<{ alert: Alert }>): JSX.Element {
  if (open.length === 0) return <StateLabel shape="off">not firing</StateLabel>;
  return (
    <>
      {open.map(({ subject, since, queue }) => (
        <p key={subject}>
          <StateLabel shape="wrong">
            <b>open</b> since {localDateText(since)}:{' '}
            {queue === undefined ? subject : <ItemLink page="queues" name={queue} />}
          </StateLabel>
        </p>
      ))}
      {openCount > open.length ? <p>and {openCount - open.length} more</p> : null}
    </>
  );
}

function Latest({ alert: { muted, ways } }: Readonly<{ alert: Alert }>): JSX.Element {
  if (muted !== null)
    return (
      <StateLabel shape="off">
        muted until {localDateText(muted.until)}, by {muted.by}: {muted.why}
      </StateLabel>
    );
  const failed = ways.find(({ latest }) => latest !== null && latest.is !== 'sent');
  if (failed?.latest != null)
    return <StateLabel shape="wrong">{`not sent to ${failed.to}: ${failed.latest.why}`}</StateLabel>;
  const sentAt = Math.max(0, ...ways.map(({ latest }) => latest?.sentAt ?? 0));
  return <>{sentAt === 0 ? 'none sent yet' : `sent at ${localDateText(sentAt)}`}</>;
}

const HOUR_MS = 3_600_000;
const SPANS = { 1: '1 hour', 8: '8 hours', 24: '1 day', 168: '1 week' } as const;

function Mute({
  alert: { name, muted },
  refresh,
}: Readonly<{ alert: Alert; refresh: () => void }>): JSX.Element {
  const hours = useSignal<`${keyof typeof SPANS}`>('1');
  if (muted !== null)
    return (
      <CommandButton
        label="Unmute …"
        title={`Unmute ${name}?`}
        act={`Unmute ${name}`}
        role="run"
        asksWhy
        closed={refresh}
        run={(why) => post('/triggers', { type: 'unmute', name, why })}
      >
        <p>Recipients get alerts again, including missed ones about problems that still exist.</p>
      </CommandButton>
    );
  return (
    <CommandButton
      label="Mute …"
      title={`Mute ${name}?`}
      act={`Mute ${name}`}
      role="run"
      asksWhy
      closed={refresh}
      run={(why) => post('/triggers', { type: 'mute', name, forMs: Number(hours.value) * HOUR_MS, why })}
    >
      <p>Nobody gets this alert for:</p>
      <Select name="How long" value={hours.value} choices={SPANS} set={(value) => (hours.value = value)} />
    </CommandButton>
  );
}
