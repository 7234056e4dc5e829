/** Warnings about rules that can't match, or that match another user's queues. Source: docs/clients/access.md. */
import { expect, test } from 'vitest';
import { turnsOf } from '../../../src/base/index.ts';
import { AccessState } from '../../../src/core/access/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import { RuleChecks, ruleFindings } from '../../../src/server/doctor/rule-checks.ts';

test.for([
  ['*', 'queues#%u.*', 'shop shop.north', 'gives shop the queues of shop.north', 'is part of another'],
  ['*', 'queues#*-%u', 'north-shop shop', 'gives shop the queues of north-shop', 'is part of another'],
  ['shop', 'queues#shop.*', 'shop shop.north', 'such as shop.north.IN', 'such as shop.north.IN'],
  ['shop', 'queues#shop.*', 'shop shopping', '^$', '^$'],
  ['*', 'queues#%u/*', 'shop shop.north', '^$', '^$'],
  ['*', 'up/%u', 'a/b', 'does not apply to a/b', 'does not apply to a/b'],
  ['ldap:ann', 'a', 'Ann', 'replaces this account', 'no such user'],
] as const)('allow %s %s, with the users %s', async ([who, filter, users, ofLastUser, ofDoctor]) => {
  const access = new AccessState({ put: () => undefined, drop: () => undefined });
  const [names, at, clock] = [users.split(' '), { seq: 1, index: 0 }, new SystemClock()];
  access.apply(
    { type: 'addRule', rule: { effect: 'allow', who, action: 'both', filter, clientId: null } },
    at,
  );
  for (const name of names)
    access.apply({ type: 'setUser', name, credential: { password: null, scram: null } }, at);
  const deps = {
    broker: { access, queues: { get: () => null } },
    amqp: {},
    profile: { access: {}, ldap: { servers: [] } },
    clock,
  };
  expect((await turnsOf(clock).run(new RuleChecks(deps).ofUser(names.at(-1) ?? ''))) ?? '').toMatch(
    new RegExp(ofLastUser),
  );
  expect((await ruleFindings(deps)).map(({ text }) => text).join()).toMatch(new RegExp(ofDoctor));
});
