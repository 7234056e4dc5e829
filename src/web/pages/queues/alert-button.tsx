/** A button that adds an alert on the depth or age of a queue to both profiles, for a recipient that they already have. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { SERVERS } from '../../../base/index.ts';
import { get, post } from '../../api.ts';
import { Button, Dialog, Select, TextField } from '../../components/index.ts';
import { asSentence } from '../../format.ts';
import { nameText } from '../../item-link.tsx';
import { usePolling } from '../../use-polling.ts';
import type { Outcome } from '../messages/index.ts';

type Props = Readonly<{ queue: string; outcome: Outcome }>;

const FIELDS = { messages: 'it has too many messages', age: 'its oldest message is too old' } as const;
const USUAL = { messages: '1000', age: '5 min' } as const;

export function AlertButton(props: Props): JSX.Element {
  const isOpen = useSignal(false);
  return (
    <>
      <Button press={() => (isOpen.value = true)}>Add an alert …</Button>
      {isOpen.value ? <AlertDialog {...props} close={() => (isOpen.value = false)} /> : null}
    </>
  );
}

function AlertDialog({ queue, outcome, close }: Props & Readonly<{ close: () => void }>): JSX.Element {
  const { data } = usePolling('', () => get('/triggers', { on: 'active' }));
  const field = useSignal<keyof typeof FIELDS>('messages');
  const [limit, chosen, typedName] = [
    useSignal<string>(USUAL.messages),
    useSignal(''),
    useSignal<string | null>(null),
  ];
  const recipients = (data?.triggers ?? []).flatMap(({ name: like, ways }) =>
    ways.map(({ way, to }) => ({ like, way, text: `${way} to ${to} (as in ${like})` })),
  );
  const recipient = recipients.find(({ text }) => text === chosen.value) ?? recipients[0];
  const name =
    typedName.value ??
    `${field.value === 'age' ? 'age' : 'depth'}-${queue.replaceAll(/\W+/g, '-')}`.slice(0, 64);
  const run = async (): Promise<string | null> => {
    const [primary, secondary] = await Promise.all(
      SERVERS.map(async (on) => (await get('/profile', { on })).hash),
    );
    const value = JSON.stringify({
      queue,
      field: field.value,
      above: limit.value.trim(),
      like: recipient?.like,
      way: recipient?.way,
    });
    const saved = await post('/profile', {
      changes: [{ on: 'primary', key: `triggers.${name}`, value }],
      hashes: { primary, secondary },
    });
    if (saved.kind !== 'done') return asSentence(saved.why);
    outcome.show([`The alert ${name} was added to both profiles.`, ...saved.notes].join(' '));
    return null;
  };
  const whyNot = (): string | null => {
    if (recipient === undefined)
      return data === null ? 'Waiting for the active server …' : 'There is no recipient yet';
    return /^[a-z][\w-]{0,63}$/i.test(name) ? null : 'Use up to 64 letters, digits, - and _ for the name';
  };
  return (
    <Dialog
      title={`Add an alert for ${nameText(queue)}`}
      act="Add the alert"
      why={whyNot()}
      isForm
      run={run}
      close={close}
    >
      <label class="field">
        <span>Alert if</span>
        <Select
          name="Alert if"
          value={field.value}
          choices={FIELDS}
          set={(value) => (limit.value = USUAL[(field.value = value)])}
        />
      </label>
      <TextField
        name={field.value === 'age' ? 'Older than' : 'More than'}
        value={limit.value}
        set={(text) => (limit.value = text)}
      />
      {recipient === undefined ? (
        <p>
          Recipients are set in the profile. The page <a href="#alerts">Alerts</a> shows how.
        </p>
      ) : (
        <label class="field">
          <span>Recipient</span>
          <Select
            name="Recipient"
            value={recipient.text}
            choices={Object.fromEntries(recipients.map(({ text }) => [text, text]))}
            set={(text) => (chosen.value = text)}
          />
        </label>
      )}
      <TextField name="Name of the alert" value={name} set={(text) => (typedName.value = text.trim())} />
    </Dialog>
  );
}
