/** Logins, rules, and the destinations that OpenWire clients create. Source: docs/clients/openwire.md. */
import { expect, test } from 'vitest';
import type { Rule } from '../../../../src/core/access/index.ts';
import { ACCESS_DEFAULTS } from '../../../../src/runtime/access/index.ts';
import { refusedConsumers } from '../../../../src/server/doctor/refused-consumers.ts';
import { ACK, DESTINATION } from '../../../../src/core/openwire/index.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';
import { access, guarded } from '../amqp/guarded-pair.ts';
import { addSmallQueue, collecting } from '../jms/small-queue.ts';

const as = (name: string) => ({ userName: name, password: name });
const rule = (filter: string, type: 'addRule' | 'removeRule' = 'addRule') =>
  access({ type, rule: { effect: 'allow', who: 'ann', action: 'both', filter, clientId: null } });

test('a connection may try one password, and a replayed login is refused by closing', async () => {
  const pair = await guarded();
  const [first, replayed] = [new OpenWireClient(pair), new OpenWireClient(pair)];
  for (const password of ['wrong', 'ann'])
    expect(await first.logIn({ userName: 'ann', password })).toMatch(/^java.lang.SecurityException/);
  expect(await first.consume('q')).toMatch(/SecurityException/);
  expect(await replayed.logIn({ userName: 'ann', password: 'wrong', isReconnect: true })).toBe('no answer');
  await pair.run(11_000);
  expect([first.isEnded, replayed.isEnded, pair.lengthOf('q')]).toEqual([true, true, null]);
  expect(await new OpenWireClient(await guarded({ plainWithoutTls: 'deny' })).logIn(as('ann'))).toMatch(
    /listeners.openwires/,
  );
});

test('only the same user replaces a connection by its ID, and a pool may log in again on its socket', async () => {
  const pair = await guarded();
  const ann = await OpenWireClient.connect(pair, as('ann'));
  expect(await new OpenWireClient(pair, ann.id).logIn(as('bob'))).toMatch(/InvalidClientID/);
  expect(await ann.request({ kind: 'RemoveInfo', id: { kind: 'ConnectionId', connection: ann.id } })).toBe(
    'ok',
  );
  expect([await ann.logIn(as('bob')), await ann.consume('q')]).toEqual(['ok', 'ok']);
});

test('a silent client stays for as long as it has asked for, and an unused connection for a minute', async () => {
  const pair = await AmqpPair.start();
  const [silent, unused] = [await OpenWireClient.connect(pair), new OpenWireClient(pair)];
  silent.isSilent = true;
  const ended = [];
  for (const ms of [28_000, 4_000, 30_000])
    ended.push(await pair.run(ms).then(() => [silent.isEnded, unused.isEnded]));
  expect(ended).toEqual([
    [false, false],
    [true, false],
    [true, true],
  ]);
});

test("the queue of a virtual topic needs the topic's rule, and its consumer ends with that rule", async () => {
  const pair = await guarded();
  const queue = 'Consumer.A.VirtualTopic.x';
  await pair.commit(rule(`$queue/${queue}`));
  const ann = await OpenWireClient.connect(pair, as('ann'));
  for (const answer of [await ann.consume(queue), await ann.request(ann.message(queue, 'a'))])
    expect(answer).toMatch(/Security.*VirtualTopic\/x/);
  await pair.commit(rule('VirtualTopic/x'));
  await ann.consume(queue);
  await ann.request(ann.message('topic://VirtualTopic.x', 'a'));
  expect(ann.messages).toMatchObject([
    { destination: { name: queue }, originalDestination: { kind: 'topic', name: 'VirtualTopic.x' } },
  ]);
  await pair.commit(rule('VirtualTopic/x', 'removeRule'));
  expect(ann.commands.slice(-2)).toMatchObject([
    { kind: 'ConsumerControl', close: true },
    { kind: 'ConnectionError' },
  ]);
});

const DENY_SECRET = {
  effect: 'deny',
  who: '*',
  action: 'subscribe',
  filter: 'plant/secret/#',
  clientId: null,
} as const;

test('a denied topic closes the queues that collect it, and those of their dead letters', async () => {
  const pair = await guarded({}, { virtualTopicRights: 'queue' });
  await pair.commit(rule('$queue/#'), access({ type: 'addRule', rule: DENY_SECRET }));
  await pair.commit(collecting('alarms', 'plant/+/alarm'), collecting('values', 'plant/7/#', 'errors'));
  const ann = await OpenWireClient.connect(pair, as('ann'));
  for (const queue of ['alarms', 'DLQ.alarms'])
    for (const browser of [false, true])
      expect(await ann.consume(queue, { browser })).toMatch(/Security.*collects "plant\/\+\/alarm"/);
  expect([await ann.request(ann.message('alarms', 'a')), await ann.consume('errors')]).toEqual(['ok', 'ok']);
  await pair.commit(collecting('alarms', 'plant/+/alarm', 'errors'));
  expect(ann.commands.slice(-2)).toMatchObject([
    { kind: 'ConsumerControl', close: true },
    { kind: 'ConnectionError' },
  ]);
  expect([await ann.consume('errors'), await ann.consume('values')]).toEqual([
    expect.stringMatching(/Security/),
    'ok',
  ]);
});

test('the users whom a denied topic keeps from a queue are named', async () => {
  const pair = await guarded();
  const allow = { ...DENY_SECRET, effect: 'allow', who: 'ann', filter: '$queue/alarms' } as const;
  await pair.commit(
    collecting('alarms', 'plant/+/alarm'),
    collecting('other', 'plant/#'),
    access({ type: 'addRule', rule: allow }),
  );
  const named = (one: Rule) => {
    const work = refusedConsumers(
      { broker: pair.server.broker, access: pair.server.access, profile: { access: ACCESS_DEFAULTS } },
      one,
    );
    for (let step = work.next(); ; step = work.next()) if (step.done) return step.value;
  };
  expect(named(allow)).toBeNull();
  await pair.commit(access({ type: 'addRule', rule: DENY_SECRET }));
  for (const one of [allow, DENY_SECRET])
    expect(named(one)).toMatch(/to them: user ann at the queue alarms \(from '?plant\/\+\/alarm'?\)$/);
  expect(named({ ...DENY_SECRET, filter: 'office/#' })).toBeNull();
});

test('a missing right makes no dead letter, although the client gives up', async () => {
  const pair = await guarded();
  await pair.commit(rule('$queue/in'));
  const ann = await OpenWireClient.connect(pair, as('ann'));
  await ann.request(ann.message('in', 'a'));
  await ann.consume('in');
  const transaction = ann.begin();
  ann.write(ann.message('out', 'A', transaction), ann.ack(ann.messages, transaction));
  await ann.request(transaction.commit);
  await ann.request(ann.ack(ann.messages, { ackType: ACK.poison }));
  expect([ann.texts, pair.lengthOf('DLQ.in')]).toEqual([['a', 'a*'], null]);
});

test('another user learns of a temporary queue only from a request, and can neither read nor delete it', async () => {
  const pair = await guarded();
  const [ann, bob] = [
    await OpenWireClient.connect(pair, as('ann')),
    await OpenWireClient.connect(pair, as('bob')),
  ];
  const destination = { kind: 'temporaryQueue', name: `${ann.id}:1` } as const;
  const told = () => bob.messages.map(({ dataStructure }) => dataStructure?.operation ?? 'request');
  await bob.consume('topic://ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic', {
    consumerId: { ...bob.consumerId, session: -1 },
  });
  expect(await bob.request({ kind: 'DestinationInfo', destination })).toMatch(/InvalidDestination/);
  await ann.request({ kind: 'DestinationInfo', destination });
  await bob.request({ kind: 'DestinationInfo', destination, operation: DESTINATION.remove });
  expect([await bob.consume('', { destination }), told()]).toEqual([
    expect.stringContaining('SecurityException'),
    [],
  ]);
  await bob.consume('q');
  await ann.request(ann.message('q', 'ping', { replyTo: destination }));
  await ann.request({ kind: 'ShutdownInfo' });
  expect(told()).toEqual([DESTINATION.add, 'request', DESTINATION.remove]);
});

test("a client deletes only a client's queue without consumers", async () => {
  const pair = await AmqpPair.start();
  await addSmallQueue(pair, 1);
  await pair.fill('idle', 'a');
  const client = await OpenWireClient.connect(pair);
  await client.consume('busy');
  const names = ['small', 'busy', 'idle'];
  for (const name of names)
    await client.request({
      kind: 'DestinationInfo',
      destination: { kind: 'queue', name },
      operation: DESTINATION.remove,
    });
  expect(names.map((name) => pair.lengthOf(name))).toEqual([0, 0, null]);
});

test('with queueAdmin, only a rule of its own lets a client create or delete a queue', async () => {
  const pair = await guarded({}, { queueAdmin: 'rule' });
  await pair.commit(rule('activemq-queues#>'), rule('activemq-admin#own.>'));
  const ann = await OpenWireClient.connect(pair, as('ann'));
  const remove = (name: string) =>
    ann.request({
      kind: 'DestinationInfo',
      operation: DESTINATION.remove,
      destination: { kind: 'queue', name },
    });
  expect(await ann.request(ann.message('other', 'a'))).toMatch(/SecurityException.*to create the queue/);
  for (const name of ['own.a', 'own.b']) expect(await ann.request(ann.message(name, 'a'))).toBe('ok');
  expect(await remove('own.a')).toBe('ok');
  await pair.commit(rule('activemq-admin#own.>', 'removeRule'));
  expect(await ann.request(ann.message('own.b', 'b'))).toBe('ok');
  expect(await remove('own.b')).toMatch(/SecurityException.*to delete the queue/);
  expect(['other', 'own.a', 'own.b'].map((name) => pair.lengthOf(name))).toEqual([null, null, 2]);
});

test('with withoutRules: deny, a pair is closed before its first rule and after its last', async () => {
  const pair = await guarded({}, { withoutRules: 'deny' });
  const ann = await OpenWireClient.connect(pair, as('ann'));
  expect(await ann.consume('q')).toMatch(/SecurityException/);
  await pair.commit(rule('$queue/q'));
  expect(await ann.request(ann.message('q', 'a'))).toBe('ok');
  await pair.commit(rule('$queue/q', 'removeRule'));
  expect(await ann.request(ann.message('q', 'b'))).toMatch(/SecurityException/);
});
