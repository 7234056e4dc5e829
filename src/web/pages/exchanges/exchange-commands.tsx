/** The buttons that create and delete an exchange, and that add a binding. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { countWithNoun, typedArgument, type Arguments } from '../../../base/index.ts';
import { post } from '../../api.ts';
import { Checkbox, CommandButton, Select, TextArea, TextField } from '../../components/index.ts';
import { nameText } from '../../item-link.tsx';
import type { ResponseTo } from '../../responses.ts';

export type ExchangeRow = ResponseTo<'GET /exchanges'>['exchanges'][number];
type Props = Readonly<{ exchange: ExchangeRow; closed: () => void }>;

const TYPES: Readonly<Record<ExchangeRow['type'], string>> = {
  direct: 'direct: the key must be the same',
  topic: 'topic: the key must match a pattern',
  fanout: 'fanout: every binding matches',
  headers: 'headers: the headers must match',
};
const KINDS = { queue: 'to a queue', exchange: 'to another exchange' } as const;
export const PAIRS_WANTED = 'Write each line as name=value.';

/** Reads one from each line. Returns null if a line has no name. */
export function argumentsIn(text: string): Arguments | null {
  const all = text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => typedArgument(line.trim()));
  return all.every((one) => one !== null) ? all : null;
}

export function CreateButton({ closed }: Pick<Props, 'closed'>): JSX.Element {
  const [name, alternate, type] = [useSignal(''), useSignal(''), useSignal<ExchangeRow['type']>('direct')];
  const [isDurable, isAutoDelete, isInternal] = [useSignal(true), useSignal(false), useSignal(false)];
  const exchange = {
    name: name.value.trim(),
    type: type.value,
    isDurable: isDurable.value,
    isAutoDelete: isAutoDelete.value,
    isInternal: isInternal.value,
    alternate: alternate.value.trim() || null,
    arguments: [],
  };
  return (
    <CommandButton
      label="Create an exchange …"
      title="Create an exchange"
      act="Create the exchange"
      isForm
      why={exchange.name === '' ? 'Enter a name first' : null}
      run={() => post('/exchanges', { type: 'create', exchange }, { on: 'active' })}
      opened={() => (name.value = '')}
      closed={closed}
    >
      <TextField name="Name" value={name.value} set={(text) => (name.value = text)} />
      <div class="bar">
        <Select name="Type" value={type.value} choices={TYPES} set={(next) => (type.value = next)} />
      </div>
      <TextField
        name="Alternate exchange, for messages that match no binding"
        value={alternate.value}
        set={(text) => (alternate.value = text)}
      />
      <Checkbox state={isDurable}>Programs declare it as durable</Checkbox>
      <Checkbox state={isAutoDelete}>Delete it when it loses its last binding</Checkbox>
      <Checkbox state={isInternal}>Internal: only other exchanges send to it</Checkbox>
    </CommandButton>
  );
}

export const DeleteButton = ({ exchange: { name, bindings }, closed }: Props): JSX.Element => (
  <CommandButton
    label="Delete …"
    title={`Delete the exchange ${nameText(name)}?`}
    act="Delete the exchange"
    name={nameText(name)}
    isDestructive
    run={() => post('/exchanges', { type: 'delete', name }, { on: 'active' })}
    closed={closed}
  >
    <p>
      This also removes its {countWithNoun(bindings, 'binding')}. Clients that publish to it then get an
      error. Queued messages stay.
    </p>
  </CommandButton>
);

export function BindButton({ exchange: { name: source, type }, closed }: Props): JSX.Element {
  const [name, key, typed] = [useSignal(''), useSignal(''), useSignal('')];
  const kind = useSignal<keyof typeof KINDS>('queue');
  const target = { kind: kind.value, name: name.value.trim() };
  const all = argumentsIn(typed.value);
  const binding = { source, target, key: key.value, arguments: all ?? [] };
  return (
    <CommandButton
      label="Add a binding …"
      title={`Add a binding to ${nameText(source)}`}
      act="Add the binding"
      isForm
      why={target.name === '' ? 'Enter a name first' : all === null ? PAIRS_WANTED : null}
      run={() => post('/exchanges', { type: 'bind', binding }, { on: 'active' })}
      opened={() => {
        [name.value, key.value, typed.value] = ['', '', ''];
      }}
      closed={closed}
    >
      <TextField name={`Name of the ${kind.value}`} value={name.value} set={(text) => (name.value = text)} />
      <div class="bar">
        <Select name="Target" value={kind.value} choices={KINDS} set={(next) => (kind.value = next)} />
      </div>
      {type === 'headers' ? (
        <TextArea
          name="Headers, each on a line as name=value. With x-match=any, one is enough"
          value={typed.value}
          set={(text) => (typed.value = text)}
        />
      ) : type === 'fanout' ? null : (
        <TextField
          name={type === 'topic' ? 'Key, in which * is one word and # any number of words' : 'Key'}
          value={key.value}
          set={(text) => (key.value = text)}
        />
      )}
    </CommandButton>
  );
}
