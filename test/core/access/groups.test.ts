import { expect, test } from 'vitest';
import {
  AccessState,
  groupNameIssue,
  isInGroup,
  ruleWarning,
  type AccessOp,
  type Rule,
} from '../../../src/core/access/index.ts';

const DN = 'CN=Ventes\\2C R\\C3\\A9gion Sud,OU=Groups,DC=corp';

test.for([
  ['Ventes, Région Sud', true],
  [' VENTES,  RE\u0301GION SUD ', true],
  ['cn = ventes\\, région sud, ou=groups, dc=CORP', true],
  ['Ventes, Region Sud', false],
  ['Ventes', false],
  ['Groups', false],
  ['CN=Ventes\\, Région Sud,OU=Other,DC=corp', false],
] as const)('%s names the group: %s', ([name, isSame]) => {
  expect([groupNameIssue(name), isInGroup([DN], name)]).toEqual([null, isSame]);
});

test("a group whose name is another's DN is not that group", () => {
  expect(isInGroup(['cn=cn=admins\\,dc=corp,ou=anyone,dc=corp'], 'cn=admins,dc=corp')).toBe(false);
});

test.for([' ', 'HR-*', 'CORP\\Sales', 'CN=Sales', 'CN=Sales, South,DC=corp', 'a\nb'])(
  '%j is refused, because it would match no group',
  (name) => {
    expect(groupNameIssue(name)).not.toBeNull();
  },
);

const rule = (effect: Rule['effect'], who: string, filter: string, isGroup?: true): Rule => ({
  effect,
  who,
  action: 'both',
  filter,
  clientId: null,
  isGroup,
});
const ANN: AccessOp = { type: 'setUser', name: 'ann', credential: { password: null, scram: null } };

function stateWith(...rules: Rule[]) {
  const state = new AccessState({ put: () => undefined, drop: () => undefined });
  let seq = 0;
  const apply = (op: AccessOp): boolean => state.apply(op, { seq: (seq += 1), index: 0 });
  for (const one of rules) apply({ type: 'addRule', rule: one });
  apply(ANN);
  apply({ type: 'joinGroup', name: 'ann', group: 'sales' });
  const allowed = (topics: string[], user: string, dns: string[] | null = null): string[] =>
    topics.filter((topic) => state.aclOf({ user, clientId: 'c' }, null, dns).mayPublish(topic));
  return { state, apply, allowed };
}

test('a rule that denies for one group overrides those of the user and of other groups', () => {
  const { apply, allowed } = stateWith(
    rule('allow', 'Sales', 'queues#ORDERS.*', true),
    rule('allow', 'ann', '$queue/ORDERS.VIP'),
    rule('deny', 'Trainees', 'queues#ORDERS.V*', true),
  );
  const topics = ['$queue/ORDERS.NEW', '$queue/ORDERS.VIP'];
  expect(allowed(topics, 'ann')).toEqual(topics);
  apply({ type: 'joinGroup', name: 'ann', group: 'trainees' });
  expect(allowed(topics, 'ann')).toEqual(['$queue/ORDERS.NEW']);
});

test('a user, a group and an account of the directory with the same name share nothing', () => {
  const { allowed } = stateWith(
    rule('allow', 'ann', 'user'),
    rule('allow', 'ann', 'group', true),
    rule('allow', 'ldap:ann', 'account'),
    rule('allow', 'Sales', 'sales/%u', true),
  );
  const topics = ['user', 'group', 'account', 'sales/ann'];
  expect(allowed(topics, 'ann')).toEqual(['user', 'sales/ann']);
  expect(allowed(topics, 'ann', [])).toEqual(['account']);
  expect(allowed(topics, 'ann', ['cn=Sales,dc=corp'])).toEqual(['account', 'sales/ann']);
});

test('a new password keeps the groups, and a new user with the same name has none', () => {
  const { state, apply } = stateWith();
  apply(ANN);
  expect(state.memberships.groupsOf('ann')).toEqual(['sales']);
  apply({ type: 'removeUser', name: 'ann' });
  expect(apply({ type: 'joinGroup', name: 'ann', group: 'late' })).toBe(false);
  apply(ANN);
  expect([state.memberships.groupsOf('ann'), state.memberships.count]).toEqual([[], 0]);
});

test.for(['Sales', '@Sales', 'group:Sales'])('a rule for the user %s gets a warning', (who) => {
  const state = { access: stateWith().state, queues: { get: () => null } };
  expect(ruleWarning(rule('deny', who, 't'), state, null)).toContain('--group Sales');
});

test('a rule for an account of another domain gets a warning', () => {
  const state = { access: stateWith().state, queues: { get: () => null } };
  expect(ruleWarning(rule('deny', 'ldap:OTHER\\ann', 't'), state, null)).toContain('without a domain');
});
