/** The forms that create a queue and change its settings. The server checks the values. */
import { signal, useSignal, type Signal } from '@preact/signals';
import type { JSX } from 'preact';
import { countText, countWithNoun, profileSizeText } from '../../../base/index.ts';
import { post } from '../../api.ts';
import { Select, TextArea, TextField } from '../../components/index.ts';
import { asSentence } from '../../format.ts';
import { itemAddress, nameText } from '../../item-link.tsx';
import type { QueueRow } from '../../named-queues.tsx';
import type { ResponseTo } from '../../responses.ts';
import type { Outcome } from '../messages/index.ts';
import { FormatButton } from './format-button.tsx';

export type QueueDetails = NonNullable<ResponseTo<'GET /declared-queues'>['details']>;
type Settings = Omit<QueueDetails, 'readers' | 'deadLetters'>;
/** The settings as they are typed. `from` has one filter on each line. */
type Fields = Readonly<Record<keyof Settings, string>>;

export const WHEN_FULL: Readonly<Record<string, string>> = {
  refuse: 'refuse new messages',
  dropOldest: 'drop the oldest messages',
};

/** The defaults of the profile's section `queues`. */
export const DEFAULTS: Settings = {
  from: [],
  messagesMax: 1_000_000,
  sizeMax: 1024 ** 3,
  whenFull: 'refuse',
  failuresMax: 20,
};

/** What the server said about the queue that was created last, for that queue's page. */
export const creationWarnings = signal<Readonly<{ name: string; texts: readonly string[] }> | null>(null);

export const fieldsOf = (settings: Settings): Fields => ({
  from: settings.from.join('\n'),
  messagesMax: countText(settings.messagesMax),
  sizeMax: profileSizeText(settings.sizeMax),
  whenFull: settings.whenFull,
  failuresMax: countText(settings.failuresMax),
});

/** Leaves out what the user has not touched, so that it does not undo what somebody else has changed meanwhile. */
export function changesIn(fields: Fields, before: Fields) {
  const changed = Object.entries(fields).filter(([key, text]) => text !== before[key as keyof Fields]); // Its own keys.
  const { from, ...others }: Partial<Fields> = Object.fromEntries(changed);
  const filters = from?.split('\n').map((line) => line.trim());
  return { ...others, ...(filters === undefined ? {} : { from: filters.filter((line) => line !== '') }) };
}

export function CreateButton(): JSX.Element {
  const typedName = useSignal('');
  const fields = useSignal(fieldsOf(DEFAULTS));
  const name = typedName.value.trim();
  const create = async (raiseFormat: boolean) => {
    const settings = changesIn(fields.value, fieldsOf(DEFAULTS));
    const report = await post('/declared-queues', { type: 'create', name, settings, raiseFormat });
    if (report.kind !== 'done') return report;
    creationWarnings.value = { name, texts: report.warnings ?? [] };
    location.hash = itemAddress('queues', name);
    return report;
  };
  return (
    <FormatButton
      label="Create a queue …"
      title="Create a queue"
      act="Create the queue"
      why={name === '' ? 'Type a name' : null}
      isForm
      run={create}
    >
      <TextField name="Name" value={typedName.value} set={(text) => (typedName.value = text)} />
      <SettingsFields fields={fields} />
    </FormatButton>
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
  const settings = changesIn(fields.value, before.value);
  return (
    <FormatButton
      label="Change …"
      title={`Change ${nameText(name)}`}
      act="Change the queue"
      why={Object.keys(settings).length === 0 ? 'Nothing is changed yet' : null}
      isForm
      opened={() => (fields.value = before.value = fieldsOf(details))}
      run={(raiseFormat) =>
        outcome.of(
          post('/declared-queues', { type: 'set', name, settings, raiseFormat }),
          ({ warnings = [] }) => {
            changed();
            creationWarnings.value = null;
            return ['The settings were changed.', ...warnings.map(asSentence)].join(' ');
          },
        )
      }
    >
      <SettingsFields fields={fields} />
      {messages === 0 || fields.value.whenFull !== 'dropOldest' ? null : (
        <p>
          The queue has {countWithNoun(messages, 'message')}. If they exceed the limits, the oldest will be
          dropped.
        </p>
      )}
    </FormatButton>
  );
}

function SettingsFields({ fields }: Readonly<{ fields: Signal<Fields> }>): JSX.Element {
  const field = (key: keyof Fields) => ({
    value: fields.value[key],
    set: (text: string) => void (fields.value = { ...fields.value, [key]: text }),
  });
  return (
    <>
      <TextArea name="Also collect these topics, one filter on each line" {...field('from')} />
      <div class="fields">
        <TextField name="Maximum messages" {...field('messagesMax')} />
        <TextField name="Maximum size" {...field('sizeMax')} />
      </div>
      <label class="field">
        <span>When it is full</span>
        <Select name="When it is full" choices={WHEN_FULL} {...field('whenFull')} />
      </label>
      <TextField name="Failures that make a message a dead letter (0: never)" {...field('failuresMax')} />
    </>
  );
}
