/** The forms that create a queue and change its settings. The server checks the values. */
import { signal, useSignal, type Signal } from '@preact/signals';
import type { JSX } from 'preact';
import {
  countWithNoun,
  mapQueueSettings,
  QUEUE_SETTING_KEYS,
  QUEUE_SETTINGS,
  queueSettingText,
  type QueueSettingKey,
} from '../../../base/index.ts';
import { post } from '../../api.ts';
import { CommandButton, Select, TextArea, TextField } from '../../components/index.ts';
import { asSentence } from '../../format.ts';
import { itemAddress, nameText } from '../../item-link.tsx';
import type { QueueRow } from '../../named-queues.tsx';
import type { ResponseTo } from '../../responses.ts';
import type { Outcome } from '../messages/index.ts';

export type QueueDetails = NonNullable<ResponseTo<'GET /declared-queues'>['details']>;
type Settings = Partial<Pick<QueueDetails, QueueSettingKey | 'from'>>;
/** The settings as they are typed. `from` has one filter on each line. An empty setting is inherited. */
type Fields = Readonly<Record<keyof Settings, string>>;

/** What the server said about the queue that was created last, for that queue's page. */
export const creationWarnings = signal<Readonly<{ name: string; texts: readonly string[] }> | null>(null);

export const fieldsOf = (settings: Settings): Fields => ({
  from: settings.from?.join('\n') ?? '',
  ...mapQueueSettings((key) => queueSettingText(key, settings[key] ?? '')),
});

/** Leaves out what the user has not touched, so that it does not undo what somebody else has changed meanwhile. */
export function changesIn(fields: Fields, before: Fields) {
  const changed = QUEUE_SETTING_KEYS.filter((key) => fields[key] !== before[key]);
  const reset = changed.filter((key) => fields[key].trim() === '');
  const typed: Partial<Record<QueueSettingKey, string>> = Object.fromEntries(
    changed.filter((key) => !reset.includes(key)).map((key) => [key, fields[key]]),
  );
  const from = fields.from
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  return {
    settings: { ...typed, ...(fields.from !== before.from && { from }) },
    ...(reset.length > 0 && { reset }),
  };
}

export function CreateButton(): JSX.Element {
  const typedName = useSignal('');
  const fields = useSignal(fieldsOf({}));
  const name = typedName.value.trim();
  const { settings } = changesIn(fields.value, fieldsOf({}));
  const create = async () => {
    const report = await post('/declared-queues', { type: 'create', name, settings });
    if (report.kind !== 'done') return report;
    creationWarnings.value = { name, texts: report.warnings ?? [] };
    location.hash = itemAddress('queues', name);
    return report;
  };
  return (
    <CommandButton
      label="Create a queue …"
      title="Create a queue"
      act="Create the queue"
      why={name === '' ? 'Type a name' : null}
      isForm
      run={create}
    >
      <TextField name="Name" value={typedName.value} set={(text) => (typedName.value = text)} />
      <SettingsFields fields={fields} />
    </CommandButton>
  );
}

export function ChangeButton({
  queue: { name, messages },
  details,
  outcome,
  changed,
}: Readonly<{ queue: QueueRow; details: QueueDetails; outcome: Outcome; changed: () => void }>): JSX.Element {
  const before = useSignal(fieldsOf(details));
  const fields = useSignal(before.value);
  const { settings, reset } = changesIn(fields.value, before.value);
  return (
    <CommandButton
      label="Change …"
      title={`Change ${nameText(name)}`}
      act="Change the queue"
      why={Object.keys(settings).length === 0 && reset === undefined ? 'Nothing is changed yet' : null}
      isForm
      opened={() => (fields.value = before.value = fieldsOf(details))}
      run={() =>
        outcome.of(post('/declared-queues', { type: 'set', name, settings, reset }), ({ warnings = [] }) => {
          changed();
          creationWarnings.value = null;
          return ['The settings were changed.', ...warnings.map(asSentence)].join(' ');
        })
      }
    >
      <SettingsFields fields={fields} />
      {messages === 0 || fields.value.whenFull !== 'dropOldest' ? null : (
        <p>
          The queue has {countWithNoun(messages, 'message')}. If they exceed the limits, the oldest will be
          dropped.
        </p>
      )}
    </CommandButton>
  );
}

function SettingsFields({ fields }: Readonly<{ fields: Signal<Fields> }>): JSX.Element {
  const field = (key: keyof Fields) => ({
    value: fields.value[key],
    set: (text: string) => void (fields.value = { ...fields.value, [key]: text }),
  });
  const control = (key: QueueSettingKey): JSX.Element => {
    const { kind, label, words, default: usual } = QUEUE_SETTINGS[key];
    const hint = `default: ${queueSettingText(key, usual)}`;
    if (kind === 'number' || kind === 'text')
      return <TextField key={key} name={label} hint={hint} {...field(key)} />;
    return (
      <label class="field" key={key}>
        <span>{label}</span>
        <Select name={label} choices={{ '': hint, ...words }} {...field(key)} />
      </label>
    );
  };
  return (
    <>
      <TextArea name="Also collect these topics, one filter on each line" {...field('from')} />
      {QUEUE_SETTING_KEYS.map((_, n) =>
        n % 2 === 1 ? null : (
          <div class="fields" key={n}>
            {QUEUE_SETTING_KEYS.slice(n, n + 2).map(control)}
          </div>
        ),
      )}
      <p>
        An empty setting follows the profile's <code>queueSettings</code>, or has its default.
      </p>
    </>
  );
}
