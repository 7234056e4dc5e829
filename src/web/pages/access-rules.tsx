/** The rules on the Access page. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { EXCHANGE_FAMILY_PREFIX, FAMILY_PREFIX, isFamily } from '../../base/index.ts';
import type { ResponseTo } from '../responses.ts';
import { TextField, Select, Card, DataTable, type TableColumn } from '../components/index.ts';
import { whyForbidden } from '../session.ts';
import { asSentence, countText } from '../format.ts';
import { withInstanceHint } from '../instance-hint.ts';
import { AccessButton } from './access-button.tsx';

type Rule = ResponseTo<'GET /access'>['rules'][number];
export type AccessProps = Readonly<{
  access: ResponseTo<'GET /access'> | null;
  isStale: boolean;
  refresh: () => void;
}>;

/** A long list would make the page slow. */
export const ROWS_MAX = 100;

const EFFECTS = { allow: 'may', deny: 'must not' } as const;
const ACTIONS = {
  both: 'publish and subscribe to',
  publish: 'publish to',
  subscribe: 'subscribe to',
} as const;
const ruleText = ({ effect, action }: Rule): string => `${EFFECTS[effect]} ${ACTIONS[action]}`;
const whoText = ({ who, isGroup }: Rule): string => (isGroup ? `the group ${who}` : who);

export function Rules({ access, isStale, refresh }: AccessProps): JSX.Element {
  const rules = access?.rules ?? [];
  const warnings = new Map(access?.warnings.map(({ rule, text }) => [JSON.stringify(rule), text]));
  // The list may be too long to show a new rule.
  const lastWarning = useSignal<string | undefined>(undefined);
  const added = (warning: string | undefined): void => {
    lastWarning.value = rules.length < ROWS_MAX ? undefined : warning;
    refresh();
  };
  const columns: readonly TableColumn<Rule>[] = [
    {
      name: 'who',
      cell: (rule) => whoText(rule) + (rule.clientId === null ? '' : `, as client ${rule.clientId}`),
    },
    {
      name: 'rule',
      cell: (rule) => (
        <>
          {ruleText(rule)} <code>{rule.filter}</code>
          {rule.filter.startsWith(FAMILY_PREFIX) ? ', with their dead letters' : null}
          <RuleWarning text={warnings.get(JSON.stringify(rule))} />
        </>
      ),
    },
    {
      name: 'orders',
      kind: 'act',
      cell: (rule) => (
        <AccessButton
          label="Remove …"
          isDestructive
          title="Remove this rule?"
          act="Remove the rule"
          change={{ type: 'removeRule', rule }}
          closed={refresh}
        >
          <p>
            {whoText(rule)} {ruleText(rule)} <code>{rule.filter}</code>
          </p>
        </AccessButton>
      ),
    },
  ];
  return (
    <Card title="Rules" isStale={isStale} aside={<AddRule added={added} />}>
      <RuleWarning text={lastWarning.value} />
      {access?.rules.length === 0 ? <p>There are no rules.</p> : null}
      {rules.length === 0 ? null : (
        <DataTable columns={columns} rows={rules.slice(0, ROWS_MAX)} keyOf={(rule) => JSON.stringify(rule)} />
      )}
      <More count={access?.counts.rules ?? 0} command="lockstep rule list" />
    </Card>
  );
}

const RuleWarning = ({ text }: Readonly<{ text: string | undefined }>): JSX.Element | null =>
  text === undefined ? null : (
    <p class="note care">
      <b>Check this rule.</b> {asSentence(text)}
    </p>
  );

function AddRule({ added }: Readonly<{ added: (warning: string | undefined) => void }>): JSX.Element {
  const who = useSignal('');
  const effect = useSignal<Rule['effect']>('allow');
  const action = useSignal<Rule['action']>('both');
  const filter = useSignal('');
  const rule = {
    who: who.value,
    effect: effect.value,
    action: action.value,
    filter: filter.value,
    clientId: null,
  };
  const form = (next: Rule) => ({
    isForm: true,
    act: 'Add the rule',
    change: { type: 'addRule', rule: next } as const,
    opened: () => {
      [who.value, effect.value, action.value, filter.value] = ['', 'allow', 'both', ''];
    },
    changed: (report: ResponseTo<'POST /access'>) =>
      added(report.kind === 'done' ? report.warning : undefined),
  });
  const family = (prefix: string): Rule =>
    isFamily(rule.filter) ? rule : { ...rule, filter: prefix + rule.filter };
  const fields = (name: string, subject = 'User, or * for everybody'): JSX.Element => (
    <>
      <TextField name={subject} value={who.value} set={(text) => (who.value = text)} />
      <div class="bar">
        <Select name="Effect" value={effect.value} choices={EFFECTS} set={(next) => (effect.value = next)} />
        <Select name="Action" value={action.value} choices={ACTIONS} set={(next) => (action.value = next)} />
      </div>
      <TextField name={name} value={filter.value} set={(text) => (filter.value = text)} />
    </>
  );
  return (
    <div class="bar">
      <AccessButton label="Add a rule …" title="Add a rule" {...form(rule)}>
        {fields('Topic filter')}
      </AccessButton>
      {whyForbidden('decide') === null ? (
        <>
          <AccessButton
            label="Add a queue rule …"
            title="Add a rule for a family of queues"
            {...form(family(FAMILY_PREFIX))}
          >
            {fields('Queues')}
            <p class="soft">
              A name in which * stands for any text, such as <code>HR.*</code>. The rule also covers their
              dead letters.
            </p>
          </AccessButton>
          <AccessButton
            label="Add an exchange rule …"
            title="Add a rule for a family of exchanges"
            {...form(family(EXCHANGE_FAMILY_PREFIX))}
          >
            {fields('Exchanges')}
            <p class="soft">
              A name in which * stands for any text, such as <code>billing/*</code>. To subscribe is to bind a
              queue to them. With both actions, a client can also create and delete them.
            </p>
          </AccessButton>
          <AccessButton
            label="Add a group rule …"
            title="Add a rule for a group"
            {...form({ ...rule, isGroup: true })}
          >
            {fields('Topics or queues', 'Group')}
            <p class="soft">
              A topic filter, a queue such as <code>$queue/orders</code>, or a family such as{' '}
              <code>queues#HR.*</code> or <code>exchanges#HR.*</code>. The rule applies to the group's local
              users and to its accounts in the directory.
            </p>
          </AccessButton>
        </>
      ) : null}
    </div>
  );
}

export const More = ({ count, command }: Readonly<{ count: number; command: string }>): JSX.Element | null =>
  count <= ROWS_MAX ? null : (
    <p class="soft">
      These are the first {ROWS_MAX} of {countText(count)}. To see all:{' '}
      <code>{withInstanceHint(command)}</code>
    </p>
  );
