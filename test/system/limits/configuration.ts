/** Rows for what operators create: users, rules, operators and queues. */
import { expect } from 'vitest';
import { tokenHash } from '../../../src/admin/index.ts';
import { LIMITS } from '../../../src/base/index.ts';
import { MqttSocket, OK, publish, publishPacket, withAmqp } from './clients.ts';
import { times } from './jms.ts';
import type { Row } from './life.ts';
import { maxOf } from './options.ts';
import { DONE, type Site } from './site.ts';

const CONNECTIONS = 32;
const BATCH = { id: '0'.repeat(16), isLast: false };
const FULL = { code: 'LS_ACCESS_FULL' } as const;
const INVALID = { code: 'LS_ACCESS_CHANGE' } as const;
const BYTES = Buffer.alloc(32).toString('base64');
const credential = { password: { cost: { logN: 1, r: 1, p: 1 }, salt: BYTES, hash: BYTES }, scram: null };

const addUser = (name: string) => ({ type: 'addUser', name, credential });
const join = (name: string, group: string) => ({ type: 'joinGroup', name, group });
const addRule = (who: string, filter: string, clientId: string | null = null) => ({
  type: 'addRule',
  rule: { effect: 'allow', who, action: 'both', filter, clientId },
});

/** Makes the changes as `lockstep access import` does, but several at a time. */
async function changeAll(site: Site, changes: readonly object[]): Promise<void> {
  const rest = changes.values();
  const work = async ({ api }: Site): Promise<void> => {
    for (const change of rest) {
      const result = await api.post('/access', change, { batch: BATCH });
      if (result.kind !== 'done') throw new Error(JSON.stringify(result));
    }
  };
  await Promise.all(times(CONNECTIONS, () => work(site)));
}

const ACCESS: Row = {
  name: 'users, groups and rules',
  limits: [
    ...[
      'users',
      'rules',
      'memberships',
      'familiesPerUser',
      'groupsPerUser',
      'local members of all groups',
      'groups of one local user',
      'rules for families',
    ],
    ...[
      'userNameBytes',
      'groupNameBytes',
      'ruleFilterBytes',
      'rulePatternBytes',
      'a user name',
      'a topic filter in a rule',
      'a client ID pattern',
    ],
  ],
  async store(site) {
    const refuses = async (change: object, refusal: object) =>
      expect(await site.api.post('/access', change)).toMatchObject(refusal);
    const user = (n: number): string => `user${n}`.padEnd(n === 0 ? LIMITS.userNameBytes : 0, 'x');
    const group = (n: number): string => `group${n}`.padEnd(n === 0 ? LIMITS.groupNameBytes : 0, 'x');
    const [filter, pattern] = ['f'.repeat(LIMITS.ruleFilterBytes), 'p'.repeat(LIMITS.rulePatternBytes)];
    const members = LIMITS.memberships / LIMITS.groupsPerUser;
    const joinAll = (n: number) => times(LIMITS.groupsPerUser, (g) => join(user(n), group(g)));
    const first = [
      ...[addRule('*', '#'), addRule('*', '$queue/#'), addRule(user(0), filter, pattern)],
      ...times(LIMITS.familiesPerUser, (n) => addRule(user(0), `queues#F${n}.*`)),
    ];

    await changeAll(
      site,
      times(LIMITS.users, (n) => addUser(user(n))),
    );
    await changeAll(site, [...first, ...joinAll(0)]);
    for (const change of [
      addUser(`${user(0)}x`),
      join(user(1), `${group(0)}x`),
      addRule('*', `${filter}x`),
      addRule('*', 'a', `${pattern}x`),
    ])
      await refuses(change, INVALID);
    for (const change of [addRule(user(0), 'queues#more.*'), join(user(0), 'more')])
      await refuses(change, FULL);
    await changeAll(
      site,
      times(LIMITS.rules - first.length, (n) => addRule(user(n + 1), `devices/${n}/#`)),
    );
    await changeAll(site, times(members - 1, (n) => joinAll(n + 1)).flat());
    const more = [addUser('more'), addRule('*', 'more'), join(user(members), 'more')];
    return {
      async check() {
        for (const change of more) await refuses(change, FULL);
      },
      async use() {
        for (const list of ['user', 'rule', 'group']) await site.lockstep(`${list} list`);
        expect(
          (await MqttSocket.connect(site, { username: user(0), password: Buffer.from('wrong') })).outcome,
        ).toBe('0x86');
      },
      async remove() {
        await changeAll(site, [{ type: 'removeUser', name: user(0) }]);
        await changeAll(site, more);
      },
    };
  },
};

const OPERATORS: Row = {
  name: 'operators',
  limits: ['operators', 'patternsPerOperator', 'operators and tokens', 'patterns in the grants'],
  async store(site) {
    const nameOf = (n: number): string => `operator${n}`.padEnd(64, 'x');
    const add = (n: number, patterns: number = LIMITS.patternsPerOperator) =>
      site.api.post('/operators', {
        ...{
          type: 'machine',
          name: nameOf(n),
          role: 'look',
          tokenHash: tokenHash(String(n)),
          until: Date.now() + 86_400_000,
        },
        grants: { read: times(patterns, (p) => `Q${p}`.padEnd(LIMITS.queueNameLength, '€')) },
      });
    expect(await add(0, LIMITS.patternsPerOperator + 1)).toMatchObject(INVALID);
    for (let n = 0; n < LIMITS.operators; n += 1) expect(await add(n)).toMatchObject(DONE);
    return {
      check: async () => expect(await add(LIMITS.operators)).toMatchObject(FULL),
      use: async () => expect(await site.lockstep('operator list')).toContain(nameOf(0)),
      async remove() {
        expect(await site.api.post('/operators', { type: 'remove', name: nameOf(0) })).toMatchObject(DONE);
        expect(await add(LIMITS.operators)).toMatchObject(DONE);
      },
    };
  },
};

/** The first queue has the most filters, and the highest value of each number that is stored with a queue. */
const HIGHEST = [
  'messagesMax',
  'sizeMax',
  'failuresMax',
  'rejectedRetries',
  'redeliveryImmediate',
  'redeliveryMultiplier',
  'prefetchMax',
];
const QUEUES = times(maxOf('queues'), (n) => `q${n}`);
const FIRST = {
  from: times(maxOf('queues.*.from'), (n) => `from/${n}`),
  redeliveryDelay: '1 s',
  ...Object.fromEntries(HIGHEST.map((key) => [key, maxOf(`queues.*.${key}`)])),
};
export const MOST_QUEUES = `queues=${JSON.stringify(Object.fromEntries(QUEUES.map((name, n) => [name, n === 0 ? FIRST : { from: ['all'] }])))}`;

const ALL_QUEUES: Row = {
  name: 'the queues of a profile',
  limits: [
    'managedQueues',
    'queues',
    'queues.*.from',
    'queues for `lockstep queue create`',
    ...HIGHEST.map((key) => `queues.*.${key}`),
  ],
  async store(site) {
    expect(await publish(site, publishPacket('all', 'a'), publishPacket(FIRST.from.at(-1), 'b'))).toBe(OK);
    return {
      async check() {
        expect(await site.api.post('/declared-queues', { type: 'create', name: 'more' })).toMatchObject({
          code: 'LS_QUEUE_LIMIT',
        });
        const { queues } = await site.api.get('/declared-queues');
        expect(queues.map(({ messages }) => messages)).toEqual(QUEUES.map(() => 1));
      },
      remove: () =>
        withAmqp(
          site,
          async (client) => void (await Promise.all(QUEUES.map((name) => client.receive(name, 1)))),
        ),
    };
  },
};

export const CONFIGURATION_ROWS = [ALL_QUEUES, OPERATORS, ACCESS];
