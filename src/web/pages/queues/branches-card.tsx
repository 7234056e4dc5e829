/** The XA branches that wait for their outcome, with the commands that decide them. It is not shown while there are none. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { countWithNoun } from '../../../base/index.ts';
import { BEFORE_FORCE_TEXT, BRANCH_STATE_TEXTS, BRANCH_WARNINGS } from '../../../core/verdict/index.ts';
import { get, post } from '../../api.ts';
import {
  Card,
  CommandButton,
  DataTable,
  FactList,
  NameText,
  TextField,
  type TableColumn,
} from '../../components/index.ts';
import { withBreaks } from '../../components/name-text.tsx';
import { countText, localDateText, shortSpanText } from '../../format.ts';
import type { ResponseTo } from '../../responses.ts';
import { whyForbidden } from '../../session.ts';
import { activeServer } from '../../state.ts';
import { usePolling } from '../../use-polling.ts';

const DECISIONS = {
  prepared: ['commit', 'rollback'],
  committing: [],
  heuristicCommit: ['forget'],
  heuristicRollback: ['forget'],
} as const;

type Branch = ResponseTo<'GET /transactions'>['branches'][number];

/** A branch that is younger is on its way, and would only flicker. */
const SHOWN_AFTER_MS = 5_000;
const LABELS = { commit: 'Commit', rollback: 'Roll back', forget: 'Forget' } as const;

const workText = ({ sends, receives }: Branch): string =>
  [
    ...receives.map(({ queue, messages }) => `${countText(messages)} from ${queue}`),
    ...sends.map(({ name, messages }) => `${countText(messages)} to ${name}`),
  ].join(', ');

export function BranchesCard(): JSX.Element | null {
  const { data, isStale, refresh } = usePolling(activeServer.value ?? '', () =>
    get('/transactions', { on: 'active' }),
  );
  const rows = data?.branches.filter(({ preparedAt }) => data.pairTime - preparedAt >= SHOWN_AFTER_MS) ?? [];
  if (data === null || rows.length === 0) return null;
  const columns: TableColumn<Branch>[] = [
    { name: 'XID', cell: ({ xid, xidText }) => <NameText name={xidText ?? xid} /> },
    { name: 'state', cell: ({ state }) => BRANCH_STATE_TEXTS[state] },
    { name: 'age', kind: 'n named', cell: ({ preparedAt }) => shortSpanText(data.pairTime - preparedAt) },
    { name: 'client', kind: 'named', cell: ({ clientId }) => <NameText name={clientId} /> },
    { name: 'messages', kind: 'named', cell: (branch) => <NameText name={workText(branch)} /> },
    {
      name: 'commands',
      kind: 'act',
      cell: (branch) =>
        whyForbidden('decide') === null && (
          <div class="bar">
            {DECISIONS[branch.state].map((type) => (
              <DecisionButton key={type} type={type} branch={branch} closed={refresh} />
            ))}
          </div>
        ),
    },
  ];
  return (
    <Card
      title={`${countWithNoun(rows.length, 'XA branch', 'XA branches')} in doubt`}
      aside={data.matches > data.branches.length ? 'There are more: see lockstep transaction list.' : null}
      isStale={isStale}
    >
      <DataTable columns={columns} rows={rows} keyOf={({ xid }) => xid} />
    </Card>
  );
}

function DecisionButton({
  type,
  branch,
  closed,
}: Readonly<{ type: keyof typeof LABELS; branch: Branch; closed: () => void }>): JSX.Element {
  const why = useSignal('');
  const { xid, clientId, user, preparedAt } = branch;
  return (
    <CommandButton
      label={`${LABELS[type]} …`}
      title={`${LABELS[type]} this XA branch?`}
      act={`${LABELS[type]} the branch`}
      isDestructive={type === 'rollback'}
      why={why.value.trim() === '' ? 'Enter a reason first' : null}
      run={() => post('/transactions', { type, xid, why: why.value }, { on: 'active' })}
      closed={closed}
    >
      <FactList
        rows={[
          ['XID', <code>{withBreaks(xid)}</code>],
          ['prepared', localDateText(preparedAt)],
          ['client', <NameText name={clientId} />],
          ['user', user],
          ['messages', workText(branch) || null],
        ]}
      />
      <p>{BRANCH_WARNINGS[type]}</p>
      {branch.isFromBeforeForce ? <p>{BEFORE_FORCE_TEXT}</p> : null}
      <TextField name="Reason, for the event log" value={why.value} set={(text) => (why.value = text)} />
    </CommandButton>
  );
}
