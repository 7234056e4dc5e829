/**
 * The Access page: operators, who can run commands, and the users and rules for clients. They are the same on both
 * servers.
 */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { Permissions } from '../../admin/index.ts';
import { GRANTS, grantsText, OPERATOR_PASSWORD_LENGTH_MIN } from '../../base/index.ts';
import type { ResponseTo } from '../responses.ts';
import { get, post } from '../api.ts';
import {
  TextField,
  CommandButton,
  Select,
  Card,
  DataTable,
  PageTitle,
  type TableColumn,
} from '../components/index.ts';
import { whyForbidden, type CurrentUser } from '../session.ts';
import { usePolling } from '../use-polling.ts';
import { localDateText } from '../format.ts';
import { withInstanceHint } from '../instance-hint.ts';
import { AccessButton } from './access-button.tsx';
import { More, ROWS_MAX, Rules, type AccessProps } from './access-rules.tsx';

type Operator = ResponseTo<'GET /operators'>['operators'][number];
type AccessPage = ResponseTo<'GET /access'>;
type User = AccessPage['users'][number];

type RoleTexts = Readonly<Record<CurrentUser['role'], string>>;

function roleTexts(previews = 'show'): RoleTexts {
  const look = `see everything except messages${previews === 'show' ? ', but the first 200 bytes of dead letters' : ''}`;
  return {
    none: 'use only the queues below',
    look,
    member: `${look}, and run services of the registry`,
    run: `switch over, restart a server, reload certificates, mute alerts, and ${look}`,
    decide: 'do everything',
  };
}

const mayText = (roles: RoleTexts, { role, grants }: Permissions): string =>
  [role !== 'none' && roles[role], grantsText(grants)].filter(Boolean).join('; also ');

export function AccessPage(): JSX.Element {
  const operators = usePolling('operators', () => get('/operators', { on: 'active' }));
  const access = usePolling('access', () => get('/access', { first: ROWS_MAX, on: 'active' }));
  return (
    <>
      <PageTitle title="Access" aside="the same on both servers" />
      {access.data === null ? null : <WhoMayConnect access={access.data} />}
      <Operators
        rows={operators.data?.operators ?? null}
        roles={roleTexts(operators.data?.previews)}
        groups={operators.data?.groups ?? []}
        isStale={operators.isStale}
        refresh={operators.refresh}
      />
      <Users access={access.data} isStale={access.isStale} refresh={access.refresh} />
      <Rules access={access.data} isStale={access.isStale} refresh={access.refresh} />
    </>
  );
}

export function WhoMayConnect({ access }: Readonly<{ access: AccessPage }>): JSX.Element {
  const { anonymous, passwordless, users, rules } = access;
  const settings = (key: string): JSX.Element => <a href="#settings/access">{key}</a>;
  if (anonymous === 'allow')
    return (
      <section class="note care">
        <p>
          <b>Anybody who reaches a listener may connect without a name or password</b>
          {rules.length === 0
            ? ', and may publish and subscribe to every topic.'
            : ', and may do what the rules allow anonymous clients.'}{' '}
          To prevent this, {users.length === 0 ? 'add users, and then ' : ''}set{' '}
          {settings('access.anonymous')} to deny.
        </p>
      </section>
    );
  return (
    <p>
      Clients without a user name are refused
      {anonymous === 'loopback' ? ', unless they connect over loopback' : ''}.
      {rules.length === 0 ? ' Every user may publish and subscribe to every topic.' : ''}
      {passwordless === 'allow' ? (
        <>
          {' '}
          Anybody who knows the name of a user without a password may connect (
          {settings('access.passwordless')}).
        </>
      ) : null}
    </p>
  );
}

type Listed = Readonly<{ isStale: boolean; refresh: () => void }>;

/* Operators. */

function Operators({
  rows,
  groups,
  roles,
  isStale,
  refresh,
}: Listed &
  Readonly<{
    roles: RoleTexts;
    rows: readonly Operator[] | null;
    groups: readonly Omit<Operator, 'until'>[];
  }>): JSX.Element {
  const columns: readonly TableColumn<Operator>[] = [
    { name: 'operator', cell: ({ name }) => name },
    { name: 'may', cell: (one) => mayText(roles, one) },
    {
      name: 'signs in with',
      cell: ({ until }) => (until === null ? 'a password' : `a token, until ${localDateText(until)}`),
    },
    {
      name: 'orders',
      kind: 'act',
      cell: ({ name, role, grants, until }) => (
        <div class="bar">
          <PersonButton roles={roles} label="Change …" known={{ name, role, grants, until }} done={refresh} />
          <CommandButton
            label="Remove …"
            isDestructive
            title={`Remove the operator ${name}?`}
            act={`Remove ${name}`}
            name={name}
            run={() => post('/operators', { type: 'remove', name })}
            closed={refresh}
          >
            <p>The password or token is no longer valid, and {name} is signed out everywhere.</p>
          </CommandButton>
        </div>
      ),
    },
  ];
  return (
    <Card
      title="Operators"
      isStale={isStale}
      aside={
        <PersonButton
          roles={roles}
          label="Add an operator …"
          known={null}
          others={rows ?? []}
          done={refresh}
        />
      }
    >
      {rows === null ? <p class="soft">Not known yet.</p> : null}
      {rows?.length === 0 && groups.length === 0 ? (
        <p>There are no operators. Commands can be run only on the servers' own machines.</p>
      ) : null}
      {rows === null || rows.length === 0 ? null : (
        <DataTable columns={columns} rows={rows} keyOf={({ name }) => name} />
      )}
      {groups.map(({ name, ...its }) => (
        <p key={name + mayText(roles, its)}>
          Members of <b>{name}</b> in the directory may {mayText(roles, its)}.
        </p>
      ))}
      <p class="soft">
        Programs sign in with a token: <code>{withInstanceHint('lockstep operator token')}</code>
      </p>
    </Card>
  );
}

type PersonProps = Readonly<{
  label: string;
  roles: RoleTexts;
  known: Operator | null;
  others?: readonly Operator[];
  done: () => void;
}>;
type Person = CurrentUser & Readonly<{ password: string }>;

/** Refuses a name in `others`, because the server would replace that operator. */
export const savePerson = async (
  person: Person,
  others: readonly Pick<Operator, 'name'>[],
): Promise<Readonly<{ kind: string; why?: string }>> =>
  others.some(({ name }) => name === person.name)
    ? { kind: 'refused', why: `${person.name} is already an operator: use Change or Remove in the list` }
    : post('/operators', { type: 'person', ...person });

/** Adds a person, or changes the role and the grants of an operator, and optionally the password. */
function PersonButton({ label, roles, known, others = [], done }: PersonProps): JSX.Element {
  const name = useSignal('');
  const role = useSignal<Operator['role']>('run');
  const typed = { read: useSignal(''), manage: useSignal('') };
  // Somebody else may have changed the operator since the dialog was last open.
  const reset = (): void => {
    [name.value, role.value] = [known?.name ?? '', known?.role ?? 'run'];
    for (const grant of GRANTS) typed[grant].value = known?.grants?.[grant]?.join(', ') ?? '';
  };
  const [read, manage] = GRANTS.map((grant) =>
    typed[grant].value.split(',').flatMap((one) => one.trim() || []),
  );
  const grants =
    role.value === 'decide' || grantsText({ read, manage }) === '' ? undefined : { read, manage };
  const password = useSignal('');
  return (
    <CommandButton
      label={label}
      title={known === null ? 'Add an operator' : `Change the operator ${known.name}`}
      act={known === null ? 'Add the operator' : `Change ${known.name}`}
      isForm
      opened={reset}
      run={() =>
        known !== null && password.value === ''
          ? post('/operators', { type: 'permissions', name: known.name, role: role.value, grants })
          : savePerson({ name: name.value, role: role.value, grants, password: password.value }, others)
      }
      closed={() => {
        password.value = '';
        done();
      }}
    >
      {known === null ? (
        <TextField name="Name" value={name.value} set={(text) => (name.value = text)} />
      ) : null}
      <label class="field">
        <span>May</span>
        <Select name="May" value={role.value} choices={roles} set={(next) => (role.value = next)} />
      </label>
      {(role.value === 'decide' ? [] : GRANTS).map((grant) => (
        <TextField
          key={grant}
          name={`Queues to ${grant}, such as ORDERS.*`}
          value={typed[grant].value}
          set={(text) => (typed[grant].value = text)}
        />
      ))}
      {known !== null && known.until !== null ? null : (
        <TextField
          name={known === null ? 'Password' : 'New password, or empty to keep it'}
          type="password"
          hint={`at least ${OPERATOR_PASSWORD_LENGTH_MIN} characters`}
          value={password.value}
          set={(text) => (password.value = text)}
        />
      )}
    </CommandButton>
  );
}

/* Users. */

function Users({ access, isStale, refresh }: AccessProps): JSX.Element {
  const users = access?.users ?? [];
  const columns: readonly TableColumn<User>[] = [
    { name: 'user', cell: ({ name }) => name },
    {
      name: 'signs in with',
      cell: ({ hasPassword }) => (hasPassword ? 'a password' : 'a certificate, or the name alone'),
    },
    {
      name: 'groups',
      cell: ({ groups = [] }) => (
        <>
          {groups.map((group) => (
            <div key={group}>{group}</div>
          ))}
        </>
      ),
    },
    {
      name: 'orders',
      kind: 'act',
      cell: ({ name, groups = [] }) => (
        <div class="bar">
          {whyForbidden('decide') === null ? (
            <GroupsButton name={name} groups={groups} done={refresh} />
          ) : null}
          <UserButton label="Change …" known={name} done={refresh} />
          <AccessButton
            label="Remove …"
            isDestructive
            title={`Remove the user ${name}?`}
            act={`Remove ${name}`}
            name={name}
            change={{ type: 'removeUser', name }}
            closed={refresh}
          >
            <p>
              Its clients are disconnected. Their sessions, durable subscriptions and temporary queues end,
              with all queued messages. Its rules are removed too.
            </p>
          </AccessButton>
        </div>
      ),
    },
  ];
  return (
    <Card
      title="Users, for clients"
      isStale={isStale}
      aside={<UserButton label="Add a user …" known={null} done={refresh} />}
    >
      {access === null ? <p class="soft">Not known yet.</p> : null}
      {access?.users.length === 0 ? <p>There are no users.</p> : null}
      {users.length === 0 ? null : (
        <DataTable columns={columns} rows={users.slice(0, ROWS_MAX)} keyOf={({ name }) => name} />
      )}
      <More count={access?.counts.users ?? 0} command="lockstep user list" />
    </Card>
  );
}

type UserProps = Readonly<{ label: string; known: string | null; done: () => void }>;

function UserButton({ label, known, done }: UserProps): JSX.Element {
  const typed = useSignal('');
  const password = useSignal('');
  const name = known ?? typed.value;
  return (
    <AccessButton
      label={label}
      title={known === null ? 'Add a user' : `Give ${known} a new password?`}
      act={known === null ? 'Add the user' : 'Set the new password'}
      isForm
      change={{ type: known === null ? 'addUser' : 'setPassword', name, credential: password.value }}
      opened={() => (typed.value = '')}
      closed={() => {
        password.value = '';
        done();
      }}
    >
      {known === null ? (
        <TextField name="Name" value={typed.value} set={(text) => (typed.value = text)} />
      ) : (
        <p>Clients that used the old password are disconnected.</p>
      )}
      <TextField
        name="Password"
        type="password"
        value={password.value}
        set={(text) => (password.value = text)}
      />
    </AccessButton>
  );
}

type GroupsProps = Readonly<{ name: string; groups: readonly string[]; done: () => void }>;

function GroupsButton({ name, groups, done }: GroupsProps): JSX.Element {
  const typed = useSignal('');
  // Empty: the user joins the group that is typed.
  const left = useSignal('');
  const choices = {
    '': 'Add to a group',
    ...Object.fromEntries(groups.map((group) => [group, `Remove from ${group}`])),
  };
  return (
    <AccessButton
      label="Groups …"
      title={`Change the groups of ${name}`}
      act={left.value === '' ? 'Add to the group' : 'Remove from the group'}
      isForm
      opened={() => {
        [left.value, typed.value] = ['', ''];
      }}
      change={
        left.value === ''
          ? { type: 'joinGroup', name, group: typed.value.trim() }
          : { type: 'leaveGroup', name, group: left.value }
      }
      closed={done}
    >
      <Select<string>
        name="Change"
        value={left.value}
        choices={choices}
        set={(next) => (left.value = next)}
      />
      {left.value === '' ? (
        <TextField name="Group" value={typed.value} set={(text) => (typed.value = text)} />
      ) : null}
      <p class="soft">The change also applies to clients that are connected.</p>
    </AccessButton>
  );
}
