/** The effective settings of a queue with the source of each, and its addresses and origin. */
import type { JSX } from 'preact';
import {
  BACKOFF_KEYS,
  QUEUE_SETTING_KEYS,
  QUEUE_SETTINGS,
  queueSettingText,
  visibleText,
  type QueueSettingKey,
} from '../../../base/index.ts';
import { declarationText, queueOriginText } from '../../../core/verdict/index.ts';
import { Card, DataTable, FactList, filterList, type TableColumn } from '../../components/index.ts';
import { withInstanceHint } from '../../instance-hint.ts';
import { fillText, type QueueRow } from '../../named-queues.tsx';
import { isStale } from '../../state.ts';
import type { QueueDetails } from './queue-form.tsx';

export function SettingsCards({
  queue,
  details,
}: Readonly<{ queue: QueueRow; details: QueueDetails | null }>): JSX.Element {
  const address = (prefix: string) =>
    queue.origin === 'subscription' ? null : filterList([prefix + queue.name]);
  return (
    <>
      <Card title="Settings" isStale={isStale.value}>
        {details === null ? <p class="soft">Not known yet.</p> : <Settings details={details} />}
      </Card>
      <Card title="Queue" isStale={isStale.value}>
        <FactList
          rows={[
            ['space', fillText(queue)],
            ['JMS, AMQP', address('')],
            ['MQTT', address('$queue/')],
            ['collects', filterList(details?.from)],
            ['declared as', details?.declaration ? visibleText(declarationText(details.declaration)) : null],
            ['origin', originText(queue)],
          ]}
        />
      </Card>
    </>
  );
}

/** Leaves out the details of a backoff that is off. */
function Settings({ details }: Readonly<{ details: QueueDetails }>): JSX.Element {
  const keys = QUEUE_SETTING_KEYS.filter(
    (key) => details.redeliveryDelay !== 0 || !BACKOFF_KEYS.includes(key),
  );
  const columns: TableColumn<QueueSettingKey>[] = [
    { name: 'setting', cell: (key) => QUEUE_SETTINGS[key].label },
    {
      name: 'value',
      cell: (key) => QUEUE_SETTINGS[key].words[String(details[key])] ?? queueSettingText(key, details[key]),
    },
    {
      name: 'source',
      cell: (key) => <span class="soft source">{visibleText(details.sources[key] ?? '')}</span>,
    },
  ];
  return (
    <div class="plain-rows">
      <DataTable columns={columns} rows={keys} keyOf={String} />
    </div>
  );
}

function originText({ name, origin, state, mayBeInOtherProfile }: QueueRow): JSX.Element {
  const text = queueOriginText({ name, origin });
  if (origin === 'subscription')
    return (
      <>
        A durable subscription. To change its settings, use <code>queueSettings</code> in the profile.
      </>
    );
  if (text !== null) return <>{text}</>;
  if (mayBeInOtherProfile === true)
    return (
      <>
        The servers have different queues. Run <code>{withInstanceHint('lockstep apply')}</code> on either.
      </>
    );
  if (state === 'leftOver')
    return <>It was removed from the profile, and collects messages until it is deleted.</>;
  return (
    <>
      The profile. To change or remove the queue, edit the profile of either server, and run{' '}
      <code>{withInstanceHint('lockstep apply')}</code> there.
    </>
  );
}
