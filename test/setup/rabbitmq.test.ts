/** What `lockstep import rabbitmq` makes of a definitions.json. Source: docs/setup/from-other-brokers.md. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ByteReader, ByteWriter, escapeName, matchesPattern } from '../../src/base/index.ts';
import { ruleArguments } from '../../src/core/access/index.ts';
import { credentialIssue, decodeCredential, encodeCredential } from '../../src/core/access/user.ts';
import { accessText, importRabbitMq, parseAccessFile, rabbitMqRecordIn } from '../../src/setup/index.ts';
import { convertExpression } from '../../src/setup/rabbitmq/patterns.ts';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { permission, rabbitUser } from '../support/samples/rabbitmq-definitions.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const PROFILE = {
  access: { anonymousName: 'anonymous', queueAdmin: 'use' },
  amqp: { virtualHosts: [] },
  listeners: { amqp: { enabled: false }, amqps: { enabled: false } },
};

async function imported(definitions: object | string) {
  const file = join(await scratchDirectory('definitions'), 'definitions.json');
  await writeFile(file, typeof definitions === 'string' ? definitions : JSON.stringify(definitions));
  const made = await importRabbitMq(file, PROFILE);
  expect(parseAccessFile('access.yaml', accessText(made.access, []))).toEqual(made.access);
  return {
    ...made,
    rules: made.access.rules.map((rule) => ruleArguments(rule).join(' ')),
    report: made.notes.map(({ where, text }) => `${where}: ${text}`).join('\n'),
  };
}

const ofAnn = (...permissions: object[]) =>
  imported({ users: [rabbitUser('ann', 'a')], vhosts: [{ name: 'billing' }], permissions });

test.for([
  ['.*', ['*'], true],
  ['', [], true],
  ['^$', [], true],
  ['orders', ['*orders*'], true],
  ['^(amq\\.gen.*|app\\.(in|out))$', ['amq.gen*', 'app.in', 'app.out'], true],
  ['^a/b\\+s?$', ['a%2Fb%2Bs', 'a%2Fb%2B'], true],
  ['^a.b$|^c$', ['c'], false],
  ['^q[0-9]+$', [], false],
  ['^(?!amq\\.).*', [], false],
  ['(?i)^a$', [], false],
  ['^a\\*$', [], false],
  ['Foo$', [], false],
])('the expression %s', ([expression, patterns, isWhole]) => {
  expect(convertExpression(expression)).toEqual({ patterns, isWhole });
});

test('a pattern matches no name that its expression does not, and all of them if it is whole', () => {
  const random = new SimRandom(1);
  const text = (parts: string[], max: number): string =>
    Array.from({ length: 1 + random.below(max) }, () => random.oneOf(parts)).join('');
  const parts = 'a a b F 2 / \\. \\+ . .* .* ^ $ | ( ) (a|b) (?:ab)? [ab] [^a] * + ? {2} \\d (?! \\*'.split(
    ' ',
  );
  let matched = 0;
  for (let n = 0; n < 3_000; n += 1) {
    const expression = text(parts, 6);
    let regular: RegExp;
    try {
      regular = new RegExp(expression);
    } catch {
      continue;
    }
    const { patterns, isWhole } = convertExpression(expression);
    for (let k = 0; k < 30; k += 1) {
      const name = text([...'aabF2/.+*'], 4);
      const isMatched = patterns.some((pattern) => matchesPattern(escapeName(name), pattern));
      matched += Number(isMatched);
      if ((isMatched || isWhole) && isMatched !== regular.test(name))
        expect.unreachable(`${expression} and ${name}`);
    }
  }
  expect(matched).toBeGreaterThan(5_000);
});

test('users keep their hashes, which a store can hold, and guest stays out', async () => {
  const users = ['sha256', 'sha512', 'md5'].map((algorithm) => rabbitUser(algorithm, 'x', algorithm));
  const { access, report, sections } = await imported({
    users: [
      ...users,
      ...['guest', 'anonymous', '*'].map((name) => rabbitUser(name, 'x')),
      { ...rabbitUser('odd', 'x'), hashing_algorithm: 'other' },
      { name: 'certified', password_hash: '', tags: 'administrator' },
    ],
    permissions: ['guest', 'anonymous', '*'].map((name) => permission(name, '/')),
  });
  expect(access.rules).toEqual([]);
  expect(sections['access']).toEqual({ anonymous: 'deny', passwordless: 'deny', withoutRules: 'deny' });
  expect(access.users.slice(3)).toEqual(['odd', 'certified'].map((name) => ({ name, password: null })));
  for (const { name, password } of access.users.slice(0, 3)) {
    const [credential, writer] = [{ password: rabbitMqRecordIn(password), scram: null }, new ByteWriter(64)];
    expect([credential.password.algorithm, credentialIssue(credential)]).toEqual([name, null]);
    encodeCredential(writer, credential);
    expect(decodeCredential(new ByteReader(writer.take()))).toEqual(credential);
  }
  expect(report).toMatch(/guest: left out[^]*odd: it has no password hash[^]*certified: its tags/);
});

test('all rights in / open no other virtual host', async () => {
  expect((await ofAnn(permission('ann', '/'))).rules).toEqual([
    'allow ann both queues#*',
    'deny ann both queues#billing/*',
    'allow ann both exchanges#*',
    'deny ann both exchanges#billing/*',
  ]);
  const { rules, report } = await ofAnn(permission('ann', '/'), permission('ann', 'billing', '^in\\..*'));
  expect(rules).toEqual(['allow ann both queues#billing/in.*', 'allow ann both exchanges#billing/in.*']);
  expect(report).toContain(
    "user ann: it can't publish to the queues *, because that would also cover those in billing/",
  );
});

test('without configure, a user can create and delete neither queues nor exchanges', async () => {
  const { rules, report, sections } = await ofAnn(permission('ann', 'billing', '^tmp\\..*', '.*'));
  expect(rules).toEqual([
    'allow ann both queues#billing/*',
    'allow ann publish exchanges#billing/*',
    'allow ann both activemq-admin#billing/tmp.*.>',
  ]);
  expect(sections['access']).toMatchObject({ queueAdmin: 'rule' });
  expect(report).toContain("it can't bind to the exchanges *");
});

test('a user that could not reach queues itself gets no right to send to them', async () => {
  const { rules } = await ofAnn(permission('ann', 'billing', '', '^events$', '^jobs$'));
  expect(rules.filter((rule) => rule.includes('publish'))).toEqual([
    'allow ann publish exchanges#billing/events',
  ]);
});

test('a topic permission denies its exchange', async () => {
  const { rules } = await imported({
    users: [rabbitUser('ann', 'a')],
    permissions: [permission('ann', '/')],
    topic_permissions: [{ user: 'ann', vhost: '/', exchange: 'amq.topic', write: '^ann\\.', read: '.*' }],
  });
  expect(rules.at(-1)).toBe('deny ann publish exchanges#amq.topic');
});

test('a policy reaches neither the queues of one that wins, nor other virtual hosts', async () => {
  const policy = (name: string, pattern: string, priority: number, definition: object, vhost = '/') => ({
    ...{ name, pattern, priority, definition, vhost },
  });
  const { sections, report } = await imported({
    vhosts: [{ name: 'billing' }],
    policies: [
      policy('all', '.*', 0, { 'message-ttl': 60_000, 'ha-mode': 'all', expires: 5 }),
      policy('orders', '^orders\\.', 2, { 'max-length': 10, overflow: 'reject-publish' }),
      policy('old', '^orders\\.old', 1, { 'max-length': 1 }),
      policy('odd', '^q[0-9]', 1, { 'max-length': 1 }, 'billing'),
      policy('rest', '.*', 0, { 'dead-letter-exchange': 'dlx' }, 'billing'),
    ],
  });
  expect(Object.keys(sections['queueSettings'])).toEqual(['orders.*']);
  expect(report).toMatch(/policy odd in billing: left out[^]*policy rest in billing: left out.*policy odd/);
  expect(report).toMatch(
    /policy old: left out.*policy orders[^]*policy all: these keys are left out: expires\n/,
  );

  const plain = await imported({
    vhosts: [{ name: 'billing' }],
    policies: [
      policy('all', '.*', 0, { 'message-ttl': 60_000 }),
      policy('orders', '^orders\\.', 2, { 'max-length': 10, overflow: 'reject-publish' }),
      policy('rest', '.*', 0, { 'dead-letter-exchange': 'dlx' }, 'billing'),
    ],
  });
  expect(plain.sections['queueSettings']).toEqual({
    '*': { messageTtl: '60000ms' },
    'orders.*': { messageTtl: '0ms', messagesMax: 10, whenFull: 'refuse' },
    'billing/*': { messageTtl: '0ms', deadLetterExchange: 'billing/dlx' },
  });
});

test('what Lockstep does not have is left out with its bindings, and reported', async () => {
  const binding = (source: string, destination: string) => ({
    source,
    destination,
    destination_type: 'queue',
  });
  const { declarations, report, sections } = await imported({
    vhosts: [{ name: '/' }, { name: 'temp' }],
    exchanges: [
      { name: 'later', type: 'x-delayed-message' },
      { name: 'x', type: 'fanout', vhost: 'temp' },
    ],
    queues: [
      { name: 'a/b', arguments: { 'x-queue-mode': 'lazy' } },
      { name: 'log', arguments: { 'x-queue-type': 'stream' } },
      { name: 'gone', auto_delete: true },
    ],
    bindings: [binding('later', 'a/b'), binding('amq.topic', 'log'), binding('amq.topic', 'a/b')],
    parameters: [{ component: 'shovel', name: 'out', value: { uri: 'amqp://u:secret@h' } }],
  });
  expect(declarations).toEqual({
    exchanges: [],
    queues: [
      { name: 'a%2Fb', isDurable: true, isAutoDelete: false, arguments: [['x-queue-mode', '"lazy"']] },
    ],
    bindings: [{ source: 'amq.topic', target: { kind: 'queue', name: 'a%2Fb' }, key: '', arguments: [] }],
  });
  expect(sections['amqp']).toBeUndefined();
  expect(report).toMatch(
    /host temp: left out[^]*1 auto-delete[^]*later: left out[^]*x-queue-mode[^]*no streams[^]*shovel out/,
  );
  expect(report).not.toContain('secret');
});

test('an error names the place in the file, and quotes nothing', async () => {
  await expect(imported('{"users": [{"password": secret}]}')).rejects.toThrow(
    /definitions.json is not JSON\. Create/,
  );
  await expect(imported({ users: [{ name: 3 }] })).rejects.toThrow('unexpected value at users.0.name');
  await expect(imported({ name: 'other' })).rejects.toThrow('has no definitions');
});
