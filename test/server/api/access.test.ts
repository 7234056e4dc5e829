/** Commands for users and rules: what remains of a removed user, and how many rules a pair accepts. */
import { expect, test } from 'vitest';
import { publish } from '../../support/memory/broker-harness.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import type { AccessChange } from '../../../src/cli/access/active-server.ts';
import type { ResponseOf } from '../../../src/cli/target-options.ts';
import { CLOSING_RULE, type AccessOp, type Rule } from '../../../src/core/access/index.ts';
import { NEVER_EXPIRES, type Op } from '../../../src/core/broker/index.ts';
import { UserRemoval } from '../../../src/server/clients/user-removal.ts';
import { publishPacket, ConnectionHarness } from '../../support/memory/connection-harness.ts';
import { EndpointHarness } from './endpoint-harness.ts';
import { queueOperator } from './queue-operator.ts';

const NO_PASSWORD = { password: null, scram: null };
const allow = (who: string, filter: string): Rule => ({
  effect: 'allow',
  who,
  action: 'both',
  filter,
  clientId: null,
});
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

class Operator {
  readonly server = new ConnectionHarness();
  readonly #ordered: EndpointHarness;
  /** Types of the operations that were proposed. */
  readonly proposed: string[] = [];

  constructor(certificateNames: 'ignore' | 'known' | 'any' = 'ignore') {
    const { broker, connections, clock, proposals } = this.server;
    const recorded = (op: Op): Op => {
      this.proposed.push(op.type === 'access' ? op.change.type : op.type);
      return op;
    };
    const pipeline: Pick<typeof proposals, 'propose' | 'proposeExclusive'> = {
      propose: (op, done) => proposals.propose(recorded(op), done),
      proposeExclusive: (decide, done) => proposals.proposeExclusive(() => decide().map(recorded), done),
    };
    const options = { certificateNames, anonymousName: '' };
    const removal = new UserRemoval({
      broker,
      connections,
      destinations: { remove: (_, done) => done() },
      options,
      clock,
    });
    this.#ordered = new EndpointHarness({ broker, replication: { pipeline }, userRemoval: removal, clock });
  }

  async open(...changes: readonly AccessOp[]): Promise<void> {
    const { proposals, connections } = this.server;
    await connections.open();
    for (const change of changes) proposals.propose({ type: 'access', change }, null);
    proposals.commit();
  }

  /** Its client is offline, and a message is queued. */
  session(clientId: string, user: string): void {
    const { proposals } = this.server;
    const queue = { messages: 5, bytes: 1_000, whenFull: 'dropOldest' } as const;
    const terms = { isClean: false, expirySeconds: NEVER_EXPIRES, queue, will: null };
    const subscription = { group: null, qos: 1, isNoLocal: false, isRetainAsPublished: false } as const;
    proposals.propose({ type: 'openSession', clientId, user, ...terms }, null);
    const subscriptions = [{ ...subscription, filter: 't', retainHandling: 'send', id: 0 } as const];
    proposals.propose({ type: 'subscribe', clientId, subscriptions }, null);
    proposals.propose({ type: 'closeSession', clientId, at: 1, expirySeconds: null }, null);
    proposals.commit();
  }

  get events(): EndpointHarness['events'] {
    return this.#ordered.events;
  }

  lists(first: number | string): Promise<ResponseOf<'GET /access'>> {
    return this.#ordered.request('GET /access', { first });
  }

  removes(name: string): Promise<ResponseOf<'POST /access'>> {
    return this.does({ type: 'removeUser', name });
  }

  does(change: AccessChange, query = ''): Promise<ResponseOf<'POST /access'>> {
    return this.#finish(this.#ordered.request('POST /access', change, { query: new URLSearchParams(query) }));
  }

  doesAtOnce(changes: readonly AccessChange[]): Promise<ResponseOf<'POST /access'>[]> {
    return this.#finish(Promise.all(changes.map((change) => this.#ordered.request('POST /access', change))));
  }

  async #finish<T>(asked: Promise<T>): Promise<T> {
    let isStopped = false;
    void asked.then(() => (isStopped = true));
    for (let round = 0; round < 1_000 && !isStopped; round += 1) {
      await turn();
      this.server.proposals.commit();
      await this.server.clock.run(1);
    }
    return asked;
  }
}

const user = (name: string): AccessOp => ({ type: 'setUser', name, credential: NO_PASSWORD });
const rule = (who: string, filter: string): AccessOp => ({ type: 'addRule', rule: allow(who, filter) });

test('the event of a new rule has the whole rule', async () => {
  const operator = new Operator();
  await operator.open(user('shop'));
  await operator.does({ type: 'addRule', rule: allow('shop', 'orders/#') });
  expect(operator.events).toMatchObject([{ fields: { why: 'addRule for shop: allow shop both orders/#' } }]);
});

test('with a user go its rules, its sessions and what waits in them, by operations of the first release; others keep theirs', async () => {
  const operator = new Operator();
  const { broker } = operator.server;
  await operator.open(user('ann'), user('bob'), rule('ann', 'a/#'), rule('bob', 't'), rule('*', 't'));
  operator.session('a1', 'ann');
  operator.session('a2', 'ann');
  operator.session('b1', 'bob');
  operator.server.connected('c', { isDurable: true }).send(publishPacket('t', 'm', 1));
  operator.server.proposals.commit();
  const removed = { rules: 1, sessions: 2, messages: 2 };
  expect(await operator.removes('ann')).toEqual({ kind: 'done', rules: 2, removed });
  expect(broker.access.rules().map(({ who }) => who)).toEqual(['bob', '*']);
  expect(['a1', 'a2', 'b1'].map((each) => broker.sessionOf(each)?.queue.length)).toEqual([
    undefined,
    undefined,
    1,
  ]);
  expect(operator.proposed).toEqual(['removeRule', 'removeUser']);
  expect(await operator.removes('ann')).toMatchObject({ kind: 'refused', code: 'LS_ACCESS_NO_USER' });
});

test('what a rule gives to the name of a removed user stays, and is listed', async () => {
  const operator = new Operator();
  const { proposals } = operator.server;
  await operator.open(user('ann'), rule('*', 'queues#%u/*'), rule('*', 'home/%u/#'), rule('*', 'all/#'));
  for (const name of ['ann/in', 'bob/in'])
    proposals.propose({ type: 'declareQueue', ...plainQueue(name) }, null);
  for (const topic of ['home/ann/t', 'home/bob/t', 'all/t'])
    proposals.propose({ ...publish(topic, 'm'), isRetained: true }, null);
  proposals.commit();
  expect(await operator.removes('ann')).toMatchObject({
    stays: ['the queue ann/in', 'the retained message of home/ann/t'],
  });
});

test('if the only rules go with a user, nobody may do more than before', async () => {
  const operator = new Operator();
  const { broker } = operator.server;
  await operator.open(user('ann'), user('bob'), rule('ann', 'a/#'));
  const bob = { user: 'bob', clientId: 'b' };
  expect(broker.access.aclOf(bob).mayPublish('x')).toBe(false);
  expect(await operator.removes('ann')).toMatchObject({ kind: 'done', rules: 1 });
  expect(broker.access.aclOf(bob).mayPublish('x')).toBe(false);
  expect(broker.access.aclOf({ user: 'ann', clientId: 'a' }).mayPublish('a/b')).toBe(false);
});

const removal = (who: string, filter: string): AccessChange => ({
  type: 'removeRule',
  rule: allow(who, filter),
});
const isOpen = ({ server }: Operator): boolean =>
  server.broker.access.aclOf({ user: 'eve', clientId: 'e' }).maySubscribe('$queue/salaries');

test.each<[string, AccessChange[]]>([
  ['two rules', [removal('ann', 'a'), removal('bob', 'b')]],
  ['a rule and a user', [removal('ann', 'a'), { type: 'removeUser', name: 'bob' }]],
  ['two users', ['ann', 'bob'].map((name) => ({ type: 'removeUser', name }))],
])('the pair stays closed after each entry if operators remove %s at the same time', async (_, changes) => {
  const operator = new Operator();
  await operator.open(user('ann'), user('bob'), rule('ann', 'a'), rule('bob', 'b'));
  const seen = new Set<boolean>();
  operator.server.proposals.applied = () => void seen.add(isOpen(operator));
  const reports = await operator.doesAtOnce(changes);
  expect(reports).toMatchObject([{ kind: 'done' }, { kind: 'done', isClosed: true }]);
  expect([operator.server.broker.access.rules(), [...seen]]).toEqual([[CLOSING_RULE], [false]]);
});

test('a user with more rules than fit in one entry leaves the pair closed', async () => {
  const operator = new Operator();
  await operator.open(user('ann'), ...Array.from({ length: 2_001 }, (_, n) => rule('ann', `t/${n}`)));
  expect(await operator.removes('ann')).toMatchObject({ isClosed: true, removed: { rules: 2_001 } });
  expect([isOpen(operator), operator.server.broker.access.user('ann')]).toEqual([false, null]);
});

test('the rule that keeps a pair closed goes only beside another rule, or with open=yes', async () => {
  const operator = new Operator();
  const closing: AccessChange = { type: 'removeRule', rule: CLOSING_RULE };
  await operator.open(rule('ann', 'a'), { type: 'addRule', rule: CLOSING_RULE });
  expect(await operator.does(closing)).toEqual({ kind: 'done', rules: 1 });
  expect(await operator.does(removal('ann', 'a'))).toEqual({ kind: 'done', rules: 1, isClosed: true });
  expect(await operator.does(closing)).toMatchObject({ kind: 'refused', code: 'LS_ACCESS_LAST_RULE' });
  expect(isOpen(operator)).toBe(false);
  expect(await operator.does(closing, 'open=yes')).toEqual({ kind: 'done', rules: 0 });
  expect(isOpen(operator)).toBe(true);
});

test('a removal that was broken off can be repeated', async () => {
  const operator = new Operator();
  await operator.open(user('ann'));
  operator.session('a1', 'ann');
  await operator.open({ type: 'removeUser', name: 'ann' });
  expect(await operator.removes('ann')).toMatchObject({ kind: 'done', removed: { sessions: 1 } });
  expect(operator.server.broker.sessionOf('a1')).toBeNull();
});

test('who comes by the name in a certificate keeps its rules and messages: no user is needed for that', async () => {
  const operator = new Operator('any');
  const { broker } = operator.server;
  await operator.open(user('ann'), rule('ann', 't'));
  operator.session('a1', 'ann');
  expect(await operator.removes('ann')).toMatchObject({ removed: { rules: 0, sessions: 0 } });
  expect([broker.access.ruleCount, broker.sessionOf('a1')?.user]).toEqual([1, 'ann']);
});

test('an earlier release left the sessions of a user whom it removed: the next one of that name does not get them', async () => {
  const operator = new Operator();
  const { broker } = operator.server;
  await operator.open(user('ann'), user('bob'));
  operator.session('a1', 'ann');
  operator.session('b1', 'bob');
  await operator.open({ type: 'removeUser', name: 'ann' });
  const added = await operator.does({ type: 'addUser', name: 'ann', credential: NO_PASSWORD });
  expect(added).toMatchObject({ kind: 'done' });
  expect([broker.sessionOf('a1'), broker.sessionOf('b1')?.user]).toEqual([null, 'bob']);
});

test('who came by a certificate before there was a user of that name keeps its messages', async () => {
  const operator = new Operator('known');
  await operator.open(user('bob'));
  operator.session('a1', 'ann');
  await operator.does({ type: 'addUser', name: 'ann', credential: NO_PASSWORD });
  expect(operator.server.broker.sessionOf('a1')?.queue.length).toBe(0);
});

test('a pair takes 100,000 rules, and no more', { tags: ['slow'] }, async () => {
  const operator = new Operator();
  await operator.open(...Array.from({ length: 99_999 }, (_, n) => rule('*', `site/${n}`)));
  const add = (filter: string): Promise<ResponseOf<'POST /access'>> =>
    operator.does({ type: 'addRule', rule: allow('*', filter) });
  expect(await add('last')).toEqual({ kind: 'done', rules: 100_000 });
  expect(await add('more')).toMatchObject({ kind: 'refused', code: 'LS_ACCESS_FULL' });
  expect(await add('site/1')).toEqual({ kind: 'done', rules: 100_000 });
});

test('an overview gets the first users by name, and the number of all', async () => {
  const operator = new Operator();
  await operator.open(user('cat'), user('ann'), user('ben'), { type: 'addRule', rule: allow('ann', 't') });
  const { users, rules, counts } = await operator.lists(2);
  expect(users.map(({ name }) => name)).toEqual(['ann', 'ben']);
  expect([rules.length, counts]).toEqual([1, { users: 3, rules: 1 }]);
  await expect(operator.lists('many')).rejects.toMatchObject({ code: 'LS_ADMIN_BODY' });
});

test('a rule that only looks like a family is added and listed with a warning', async () => {
  const operator = new Operator();
  await operator.open(rule('*', 'plant/#'));
  const [literal, text] = [allow('*', '$queue/HR.*'), expect.stringContaining('queues#HR.*')];
  expect(await operator.does({ type: 'addRule', rule: literal })).toEqual({
    kind: 'done',
    rules: 2,
    warning: text,
  });
  expect((await operator.lists(10)).warnings).toEqual([{ rule: literal, text }]);
});

const SALES_RULE = { ...allow('Sales', 't'), isGroup: true } as const;

test.for([
  { type: 'addRule', rule: SALES_RULE },
  { type: 'joinGroup', name: 'ann', group: 'Sales' },
] as const)('$type with a group accepts `raiseFormat`, and does not need it', async (change) => {
  const { api, commit } = await queueOperator();
  commit({ type: 'access', change: user('ann') });
  for (const more of [{}, { raiseFormat: true }])
    expect(await api.request('POST /access', { ...change, ...more })).toMatchObject({ kind: 'done' });
});

test('any spelling of a group or an account finds its rules and members', async () => {
  const operator = new Operator();
  await operator.open(
    user('ann'),
    { type: 'addRule', rule: SALES_RULE },
    { type: 'joinGroup', name: 'ann', group: 'Sales' },
  );
  expect((await operator.lists(1)).users).toMatchObject([{ groups: ['Sales'] }]);
  const leave = { type: 'leaveGroup', name: 'ann', group: 'SALES' } as const;
  expect(await operator.does(leave)).toMatchObject({ kind: 'done' });
  expect(await operator.does(leave)).toMatchObject({ code: 'LS_ACCESS_NO_MEMBER' });
  await operator.does({ type: 'removeRule', rule: { ...SALES_RULE, who: 'sales' } });
  await operator.does({ type: 'addRule', rule: allow('LDAP:Bob#2', 't') });
  expect((await operator.lists(9)).rules).toEqual([CLOSING_RULE, allow('ldap:bob', 't')]);
});

test('removing a user keeps the rules of a group with the same name', async () => {
  const operator = new Operator();
  await operator.open(user('Sales'), { type: 'addRule', rule: SALES_RULE });
  await operator.removes('Sales');
  expect((await operator.lists(9)).rules).toEqual([SALES_RULE]);
});
