/** Rules for families of queues, and the warnings for rules that only look like them. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  AccessState,
  isOverlap,
  levelsOf,
  ruleIssue,
  ruleWarning,
  type Rule,
} from '../../../src/core/access/index.ts';

function ruleOf(text: string): Rule {
  const [effect, who, action, filter, clientId = null] = text.split(' ');
  return { effect, who, action, filter, clientId } as Rule;
}

function stateOf(...rules: readonly string[]): AccessState {
  const state = new AccessState({ put: () => undefined, drop: () => undefined });
  rules.forEach((text, index) => state.apply({ type: 'addRule', rule: ruleOf(text) }, { seq: 1, index }));
  return state;
}

const NAMES = ['HR.IN', 'HR.a/b', 'DLQ.HR.IN', 'HR.*', 'HRX', 'ann.in', 'DLQ.ann.in'];
const readable = (state: AccessState, user: string | null = 'ann', clientId = 'c'): string[] =>
  NAMES.filter((name) => state.aclOf({ user, clientId }).maySubscribe(`$queue/${name}`));

test.each([
  [['allow ann both queues#HR.*'], NAMES.slice(0, 4)],
  [['allow * both $queue/#', 'deny ann subscribe queues#HR.*'], NAMES.slice(4)],
  [['allow * both queues#HR.IN'], ['HR.IN', 'DLQ.HR.IN']],
  [['allow * both queues#*.IN', 'deny * both queues#DLQ.*'], ['HR.IN']],
  [['allow * both queues#%u.*', 'deny * both $queue/ann.in'], ['DLQ.ann.in']],
  [['allow * both queues#D*', 'allow * publish queues#*', 'allow * both queues#* other'], []],
  [['allow ann both $queue/HR.*'], ['HR.*']],
  [['allow ann both activemq-queues#HR.*'], ['HR.IN', 'HR.a/b', 'HR.*']],
  [['allow ann both activemq-queues#HRX.>'], ['HRX']],
  [['allow ann both activemq-queues#*'], ['HRX']],
  [['allow ann both activemq-queues#DLQ.*.in'], ['DLQ.ann.in']],
  [['allow * both activemq-admin#>'], []],
  [['allow * both activemq-queues#%u.>'], ['ann.in']],
  [['allow * both activemq-queues#>', 'deny * both queues#HR*'], NAMES.slice(5)],
])('%j lets ann read %j', (rules, names) => {
  expect(readable(stateOf(...rules))).toEqual(names);
});

test("a client's name can't extend a family, and a removed family ends", () => {
  const state = stateOf('allow * both queues#%c.*', 'allow * both queues#%u*');
  expect(['*', 'DLQ', 'ann'].map((clientId) => readable(state, null, clientId).length)).toEqual([0, 0, 2]);
  state.apply({ type: 'removeRule', rule: ruleOf('allow * both queues#%c.*') }, { seq: 2, index: 0 });
  expect([readable(state, null, 'ann').length, readable(state).length]).toEqual([0, 2]);
});

test("a client's name is no wildcard of ActiveMQ", () => {
  const state = stateOf('allow * both activemq-queues#%c.>');
  expect(['*', '>', 'HR.IN', 'HR'].map((id) => readable(state, null, id).length)).toEqual([0, 0, 0, 3]);
});

test.each([
  ['deny * both activemq-queues#a.>', 'can only allow'],
  ['allow * publish activemq-admin#a', 'needs the action both'],
  ['allow * both activemq-queues#a*', 'stand alone'],
  ['allow * both activemq-queues#a.>.b', 'only at its end'],
  ['allow * both activemq-queues#a,b', 'one pattern'],
  ['allow * both activemq-queues#queue://a', 'one pattern'],
])('%s is refused', (rule, why) => {
  expect(ruleIssue(ruleOf(rule))).toContain(why);
});

test('no filter gets a copy of what a family denies', async () => {
  const joined = (by: string, ...parts: string[]) =>
    fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength: 3 }).map((all) => all.join(by));
  const level = ['a', 'b', 'DLQ.a'];
  const topics = level.flatMap((one) => ['', '/a', '/b', '/a/a'].map((rest) => `$queue/${one}${rest}`));
  const property = fc.property(
    joined('', 'a', '*', '/', 'DLQ.'),
    joined('/', ...level, '+', '#'),
    (pattern, rest) => {
      const acl = stateOf('allow * both $queue/#', `deny * both queues#${pattern}`).aclOf({
        user: null,
        clientId: 'c',
      });
      const filter = `$queue/${rest.replace(/#.*/, '#')}`;
      const leaks = topics.some(
        (topic) => !acl.mayPublish(topic) && isOverlap(levelsOf(topic), levelsOf(filter)),
      );
      return !(leaks && acl.maySubscribe(`$share/g/${filter}`));
    },
  );
  await fc.assert(property, { seed: 7, numRuns: 1_000 });
});

test.each([
  'queues#',
  'queues#HR.>',
  'queues#HR/#',
  'queues#queue://HR.*',
  'queues#$queue/a',
  'queues#a,b',
  '$queue/HR.#',
])('%s is refused', (filter) => {
  expect(ruleIssue(ruleOf(`deny * both ${filter}`))).toContain('queues#');
});

const warningOf = (text: string, topicNames: string | null): string | null =>
  ruleWarning(
    ruleOf(text),
    { access: stateOf(), queues: { get: (name) => (name === 'payroll' ? {} : null) } },
    topicNames,
  );

test.each([
  ...['$queue/HR.*', '$queue/HR.>', 'queue://HR.*', 'HR.>'].map((filter) => [
    `* both ${filter}`,
    'queues#HR.*',
  ]),
  ...['queue://payroll', '/queue/payroll', 'payroll', '/payroll'].map((filter) => [
    `* both ${filter}`,
    '$queue/payroll',
  ]),
  ['* both topic://board/#', 'without a prefix'],
  ["* both '$queue/a'", 'quotes'],
  ['* both hr.pay', 'only clients write topics with dots'],
  ['* both $queue/a,$queue/b', 'a rule for each'],
  ['* both up/${user}', '%u'],
  ['* publish $queue/temp/#', 'deny both'],
  ['everybody both a', 'write *'],
])('deny %s gets a warning with %s', (text = '', advice = '') => {
  expect(warningOf(`deny ${text}`, 'activemq')).toContain(advice);
});

test('ordinary rules get no warning', () => {
  const warned = (topicNames: string | null, ...filters: string[]): string[] =>
    filters.filter((filter) => warningOf(`deny * both ${filter}`, topicNames) !== null);
  expect(warned('activemq', '#', '$queue/#', '$queue/HR.IN', 'queues#HR.*', '$temp/#', 'fw/1.2/%u')).toEqual(
    [],
  );
  expect(warned(null, 'spBv1.0/#', '/topic/a', '/queue/a')).toEqual([]);
});
