/** Operators from the directory, with a directory in memory. Source: docs/setup/ldap.md. */
import { expect, test, vi } from 'vitest';
import { DirectoryOperators } from '../../../src/server/operators/directory-operators.ts';
import { EndedSessions } from '../../../src/server/operators/ended-sessions.ts';
import { WebSessions } from '../../../src/server/web/web-sessions.ts';
import { accountsWith, HOME } from './accounts-fixture.ts';

const BOB = {
  user: 'ldap:bob',
  name: 'bob',
  groups: ['cn=Staff,dc=corp', 'cn=Shift,dc=corp'],
  entryMark: '1',
};

async function operators() {
  const state = {
    account: BOB as typeof BOB | null,
    isReady: true,
    now: 0,
    changed: (..._: unknown[]): void => undefined,
    notify: (): void => undefined,
  };
  const roles = { look: ['staff'], member: [], run: ['CN=Shift, DC=corp'], decide: ['cn=Shift,dc=other'] };
  const options = { base: 'dc=corp', domains: [], loginsWithoutTls: 'deny', roles, queues: {} };
  const answer = (isRight = true) =>
    isRight && state.account !== null
      ? { type: 'accepted', account: state.account }
      : { type: 'refused', name: 'bob' };
  const directory = {
    isEnabled: true,
    login: vi.fn(async ({ password }) => answer(String(password) === 'right')),
    resume: async () => answer(),
    current: () => state.account,
    onAccountChange: (listener: () => void) => (state.changed = listener),
    onChange: (listener: () => void) => (state.notify = listener),
  };
  const { accounts, notes, useDirectory } = await accountsWith('ann');
  const handlers: ((body: unknown) => unknown)[] = [];
  const endedAt = (isActive: boolean) =>
    new EndedSessions({
      metadata: notes,
      rpc: {
        handle: (_, handler) => handlers.push(handler),
        request: async (_, body) => handlers[0]?.(body),
      },
      isActive: () => isActive,
      file: { initial: null, save: async () => undefined },
      clock: { after: () => () => undefined },
    });
  endedAt(true);
  const directoryOperators = new DirectoryOperators({
    // A standby that has just started, and so knows only the notes.
    get endedSessions() {
      return endedAt(false);
    },
    time: () => state.now,
    directory,
    options: () => options,
    isReady: () => state.isReady,
    clock: { now: () => 0, after: () => () => undefined },
    log: { write: () => undefined },
  });
  useDirectory(directoryOperators);
  const sessions = new WebSessions({
    secret: 's',
    metadata: notes,
    operators: accounts,
    directoryOperators,
    endedSessions: endedAt(false),
    time: () => state.now,
  });
  sessions.ensureSigningKey(true);
  const logIn = (name: string, password = 'right', isEncrypted = true) =>
    accounts
      .byPassword({ name, password, isEncrypted, address: HOME, isWanted: () => true })
      .catch(({ code }) => code);
  return { state, options, directory, directoryOperators, sessions, logIn };
}

test('an account has the highest role of its groups, and is refused without one', async () => {
  const { state, logIn } = await operators();
  expect(await logIn('CORP\\Bob')).toMatchObject({ name: 'ldap:bob', role: 'run' });
  state.account = { ...BOB, groups: [] };
  expect(await logIn('bob')).toBe('LS_ADMIN_NO_ROLE');
});

test('an account has the grants of all its groups, and an open session follows them', async () => {
  const { state, options, sessions, logIn } = await operators();
  options.queues = { 'A.*': { read: ['desk'], manage: ['others'] }, B: { read: [], manage: ['night'] } };
  state.account = { ...BOB, groups: ['cn=Desk,dc=corp', 'cn=Night,dc=corp'] };
  const session = sessions.issue(await logIn('bob'));
  expect(session).toMatchObject({ role: 'none', grants: { read: ['A.*'], manage: ['B'] } });
  state.account = { ...BOB, groups: ['cn=Desk,dc=corp'] };
  expect(await sessions.verify(session?.pass ?? '')).toMatchObject({ grants: { read: ['A.*'], manage: [] } });
});

test('the directory gets no login that is local, might be local, or has no TLS', async () => {
  const { state, options, directory, logIn } = await operators();
  expect([await logIn('ann', "ann's", false), await logIn('ann'), await logIn('ANN')]).toEqual([
    { name: 'ann', role: 'run' },
    null,
    null,
  ]);
  expect(await logIn('bob', 'right', false)).toBe('LS_ADMIN_DIRECTORY_TLS');
  state.isReady = false;
  expect(await logIn('bob')).toBe('LS_ADMIN_EARLY');
  expect(directory.login).not.toHaveBeenCalled();
  state.isReady = true;
  options.loginsWithoutTls = 'allow';
  expect(await logIn('bob', 'right', false)).toMatchObject({ role: 'run' });
});

test('all spellings of a name share the limit on wrong passwords', async () => {
  const { logIn } = await operators();
  for (const name of ['bob', 'BOB', 'bob@corp', 'corp\\bob', ' bob'])
    expect(await logIn(name, name)).toBeNull();
  expect(await logIn('Bob')).toBe('wait');
});

test('a password works again once its account is enabled', async () => {
  const { state, logIn } = await operators();
  state.account = null;
  expect(await logIn('bob')).toBeNull();
  state.account = BOB;
  expect(await logIn('bob')).toMatchObject({ role: 'run' });
});

test.for([
  ['is disabled', null],
  ['has another role', { ...BOB, groups: ['cn=Staff,dc=corp'] }],
  ['has another password', { ...BOB, entryMark: '2' }],
] as const)('sessions, links and streams end if the account %s', async ([, changed]) => {
  const { state, directoryOperators, sessions, logIn } = await operators();
  const bob = await logIn('bob');
  const [pass, link, end] = [sessions.issue(bob)?.pass ?? '', sessions.createLoginLink(bob), vi.fn()];
  directoryOperators.whenRevoked(bob, end);
  state.notify();
  expect([await sessions.verify(pass), end.mock.calls.length]).toEqual([bob, 0]);
  state.account = changed;
  state.notify();
  expect([await sessions.verify(pass), await sessions.redeemLoginLink(link), end.mock.calls.length]).toEqual([
    null,
    null,
    1,
  ]);
});

test.for(['a request', 'a check'])(
  'a session stays ended after %s has found its account disabled',
  async (by) => {
    const { state, sessions, logIn } = await operators();
    const signIn = async () => sessions.issue(await logIn('bob'))?.pass ?? '';
    const ended = await signIn();
    state.account = null;
    if (by === 'a check') state.changed(BOB, null);
    else await sessions.verify(ended);
    Object.assign(state, { account: BOB, now: 1 });
    expect([await sessions.verify(await signIn()), await sessions.verify(ended)]).toMatchObject([
      { role: 'run' },
      null,
    ]);
  },
);

test('a session that may come from the previous password ends with that password', async () => {
  const { state, sessions, logIn } = await operators();
  Object.assign(state, { account: { ...BOB, oldPasswordUntil: 100 }, now: 99 });
  const pass = sessions.issue(await logIn('bob'))?.pass ?? '';
  expect(await sessions.verify(pass)).not.toBeNull();
  state.now = 100;
  expect(await sessions.verify(pass)).toBeNull();
});
