/** The first bindings of an exchange or a queue, each with the command that removes it. */
import type { ComponentChildren, JSX } from 'preact';
import { argumentsText, visibleText } from '../../../base/index.ts';
import { post } from '../../api.ts';
import {
  Card,
  CommandButton,
  DataTable,
  FactList,
  NameText,
  type TableColumn,
} from '../../components/index.ts';
import { countText } from '../../format.ts';
import { ItemLink } from '../../item-link.tsx';
import type { ResponseTo } from '../../responses.ts';
import { whyForbidden } from '../../session.ts';

type Page = Omit<ResponseTo<'GET /bindings'>, 'isServing'>;
type Binding = Page['bindings'][number];

/** `end`: the one that differs between the rows. `children` stand beside the title. */
export function BindingsCard({
  title,
  end,
  page: { bindings, total, next },
  isStale,
  changed,
  children,
}: Readonly<{
  title: string;
  end: 'source' | 'target';
  page: Page;
  isStale: boolean;
  changed: () => void;
  children?: ComponentChildren;
}>): JSX.Element {
  const hasArguments = bindings.some((binding) => binding.arguments.length > 0);
  const columns: TableColumn<Binding>[] = [
    end === 'source'
      ? { name: 'exchange', cell: ({ source }) => <ItemLink page="exchanges" name={source} /> }
      : {
          name: 'to',
          cell: ({ target: { kind, name } }) => (
            <>
              {kind} <ItemLink page={`${kind}s`} name={name} />
            </>
          ),
        },
    { name: 'key', kind: 'named', cell: ({ key }) => <NameText name={key} /> },
    ...(hasArguments ? [ARGUMENTS] : []),
    {
      name: 'commands',
      kind: 'act',
      cell: (binding) =>
        whyForbidden('decide') === null && <UnbindButton binding={binding} closed={changed} />,
    },
  ];
  return (
    <Card title={title} aside={total > 0 ? children : null} isStale={isStale}>
      {bindings.length === 0 ? (
        <p>{total === 0 ? 'There are no bindings.' : 'No binding matches.'}</p>
      ) : (
        <DataTable columns={columns} rows={bindings} keyOf={(binding) => JSON.stringify(binding)} />
      )}
      {next === null ? null : (
        <p class="soft">
          These are the first {countText(bindings.length)} of {countText(total)}.
        </p>
      )}
    </Card>
  );
}

const ARGUMENTS: TableColumn<Binding> = {
  name: 'arguments',
  kind: 'named',
  cell: (binding) => <NameText name={argumentsText(binding.arguments)} />,
};

const UnbindButton = ({
  binding,
  closed,
}: Readonly<{ binding: Binding; closed: () => void }>): JSX.Element => (
  <CommandButton
    label="Unbind …"
    title="Remove this binding?"
    act="Remove the binding"
    isDestructive
    run={() => post('/exchanges', { type: 'unbind', binding }, { on: 'active' })}
    closed={closed}
  >
    <FactList
      rows={[
        ['from', <NameText name={binding.source} />],
        [`to the ${binding.target.kind}`, <NameText name={binding.target.name} />],
        ['key', visibleText(binding.key) || null],
        ['arguments', visibleText(argumentsText(binding.arguments)) || null],
      ]}
    />
    <p>Messages that match no other binding then reach no queue. Queued messages stay.</p>
  </CommandButton>
);
