/** What AMQP clients share with MQTT clients and triggers: addresses, limits and events. Source: docs/clients/amqp.md. */
import { expect, test, vi } from 'vitest';
import { amqpSource, amqpTarget } from '../../../../src/core/amqp/index.ts';
import { queueReportsOf } from '../../../../src/server/api/declared-queues.ts';
import { createInternalPublish } from '../../../../src/server/internal-publish.ts';
import { DeclaredQueueMonitor } from '../../../../src/server/monitoring/declared-queue-monitor.ts';
import { defaultMqtt } from '../../../../src/verify/simulator/pair/sim-pair.ts';
import { SimListener } from '../../../../src/verify/simulator/network/sim-listener.ts';
import { data } from '../../../core/translation/samples.ts';
import { AmqpPair, NOT_JMS, textMessage } from '../../../support/memory/amqp-pair.ts';
import { capacityFor, publish } from '../../../support/memory/broker-harness.ts';
import { guard } from '../../../support/strict-guard.ts';

const DURABLE = { durable: 2, expiryPolicy: 'never' };

test('the message of a trigger reaches the consumers of a topic and of a queue', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  for (const address of ['topic://alarms', 'queue://alarms']) await client.consume(address);
  for (const topic of ['alarms', '$queue/alarms'])
    createInternalPublish(pair.server, pair.clock)(topic, Buffer.from('AT RISK'), {
      stored: vi.fn(),
      refused: vi.fn(),
    });
  await client.answers();
  const body = data(Buffer.from('AT RISK'));
  expect(client.received).toMatchObject([
    { handle: 0, message: { to: 'topic://alarms', body } },
    { handle: 1, message: { to: 'queue://alarms', body } },
  ]);
});

test('triggers get events for a full subscription and for dead letters, but not for a temporary queue', async () => {
  const pair = await AmqpPair.start({ mqtt: { ...defaultMqtt, queueMessagesMax: 2 } });
  const { broker, drops, declarations, metadata } = pair.server;
  const events: unknown[] = [];
  new DeclaredQueueMonitor({
    guard,
    ...{ clock: pair.clock, metadata, triggers: () => ({}), pairTime: () => pair.clock.wall() },
    queues: () => [...queueReportsOf({ broker, drops, declarations, profile: { queues: {}, forwards: {} } })],
    recorder: {
      inherit: () => undefined,
      emit: (event) => (events.push(event.fields), { ...event, at: 0, server: 'primary' }),
    },
  }).update(true);
  const client = await pair.connect({ containerId: 'shop' });
  await client.receiver('topic://t', DURABLE, { name: 'news' });
  const temporary = client.attach(true, { source: amqpSource({ isDynamic: true }) });
  await client.consume('q');
  for (const address of ['topic://t', client.answerTo(temporary).source?.address ?? '', 'q'])
    await pair.fill(address, '1', '2');
  client.dispose(0, { type: 'rejected', error: null });
  await pair.run(10_000);
  expect(events).toMatchObject([
    { queue: 'q', present: 'well', messages: 1, readers: 1, deadLetters: 1 },
    { queue: 'subscription#shop#news', present: 'full', messages: 2 },
  ]);
});

test('a queue and a topic of one name are different, and amqp.plainAddress decides what a bare name is', async () => {
  const pair = await AmqpPair.start({ amqp: { plainAddress: 'topic' } });
  const client = await pair.connect();
  await client.consume('A');
  await client.consume('A', { capabilities: ['queue'] });
  for (const address of ['queue://A', 'queue://a', 'topic://A']) await pair.fill(address, address);
  await client.sendAll(await client.sender(null), [{ to: 'A', body: 'bare' }]);
  expect(await client.answers()).toEqual([]);
  expect(client.received.map(({ handle, message }) => `${handle} ${String(message['body'])}`)).toEqual([
    '1 queue://A',
    '0 topic://A',
    '0 bare',
  ]);
});

test("the topics of a client are below its listener's topicPrefix, and its queues are not", async () => {
  const { jmsListener } = SimListener.prototype;
  const spy = vi.spyOn(SimListener.prototype, 'jmsListener').mockImplementation(function (
    this: SimListener,
    protocol,
  ) {
    return { ...jmsListener.call(this, protocol), topicPrefix: 'office/' };
  });
  const pair = await AmqpPair.start().finally(() => spy.mockRestore());
  const sensor = await pair.client().connect();
  await sensor.subscribe('office/out');
  const client = await pair.connect();
  await client.consume('topic://in/#');
  for (const topic of ['in/1', 'office/in/2']) sensor.publish('x', topic);
  for (const address of ['topic://out', 'queue://q']) await pair.fill(address, 'sent');
  expect(client.received).toMatchObject([{ message: { to: 'topic://in/2' } }]);
  expect([sensor.payloads, pair.lengthOf('q')]).toEqual([['sent'], 1]);
});

test('MQTT creates no queue but can use one of AMQP, and a consumer gets no retained message', async () => {
  const pair = await AmqpPair.start();
  const sensor = await pair.client().connect();
  await pair.fill('q', 'from AMQP');
  await sensor.hasAck(sensor.retain('old', 't'), 1_000);
  await sensor.subscribe('$queue/q');
  const client = await pair.connect();
  expect(await client.consume('topic://t')).toEqual([]);
  expect(await client.consume('topic://t', DURABLE)).toEqual([]);
  await client.consume('DLQ.q');
  expect(pair.server.broker.queues.get('DLQ.q')?.settings).toMatchObject({
    qos: 2,
    failuresMax: 0,
    bounds: { whenFull: 'refuse' },
  });
  expect(await sensor.hasAck(sensor.publish('x', '$queue/new'), 1_000)).toBe(false);
  expect([sensor.payloads, pair.lengthOf('new')]).toEqual([['from AMQP'], null]);
});

test('a message that is settled and not durable is journalled if a queue or a forward collects it', async () => {
  const pair = await AmqpPair.start();
  const settings = {
    readers: 'server',
    filters: ['f'],
    qos: 1,
    bounds: capacityFor(9),
    failuresMax: 0,
  } as const;
  await pair.commit({ type: 'declareQueue', name: 'forward/far', settings });
  const client = await pair.connect({ containerId: 'shop' });
  await client.receiver('topic://s', DURABLE, { name: 'news' });
  for (const address of ['queue://q', 'topic://s', 'topic://f']) {
    client.send(await client.sender(address), { body: 'x' }, { isSettled: true });
    await client.answers();
  }
  await pair.takeOver('crash');
  expect(['q', 'subscription#shop#news', 'forward/far'].map((name) => pair.lengthOf(name))).toEqual([
    1, 1, 1,
  ]);
});

test('a full subscription refuses the messages of both protocols', async () => {
  const pair = await AmqpPair.start({
    mqtt: { ...defaultMqtt, queueMessagesMax: 1 },
  });
  const client = await pair.connect({ ...NOT_JMS, containerId: 'shop' });
  await client.receiver('topic://t', DURABLE, { name: 'news' });
  expect((await client.sendAll(await client.sender('topic://t'), ['1', '2'])).sort()).toEqual([
    'disposition #0 accepted',
    'disposition #1 rejected amqp:resource-limit-exceeded',
  ]);
  const outcomes: string[] = [];
  pair.server.replication.pipeline.propose(publish('t', '3'), ({ type }) => outcomes.push(type));
  await pair.run(400);
  expect([outcomes, pair.lengthOf('subscription#shop#news')]).toEqual([['refused'], 1]);
});

test('mqtt.messageExpiryMax limits the life of an AMQP message', async () => {
  const pair = await AmqpPair.start({ mqtt: { ...defaultMqtt, messageExpiryMax: 5 } });
  await pair.fill('q', 'no ttl', textMessage('long ttl', { ttl: 3_600_000 }));
  await pair.run(120_000);
  expect([pair.lengthOf('q'), pair.server.drops.of('q').expired]).toEqual([0, 2]);
});

test('while a disk is full, producers get no credit and consumers are served', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'stored');
  const client = await pair.connect();
  const early = await client.sender('q');
  const isDiskFull = vi.spyOn(pair.server.replication.pipeline, 'isDiskFull').mockReturnValue(true);
  client.attach(false, { target: amqpTarget({ address: 'q' }) });
  expect(await client.answers()).toEqual(['attach h1']);
  expect(await client.sendAll(early, ['refused'])).toContain(
    'disposition #0 rejected amqp:resource-limit-exceeded',
  );
  expect(await client.consume('q')).toEqual(['transfer h2 #0 "stored"']);
  isDiskFull.mockReturnValue(false);
  client.dispose(0);
  expect(await client.answers()).toContain('flow h1 count=0 credit=500');
});
