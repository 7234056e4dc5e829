/** Producers of OpenWire at full queues, at limits and in a failover. Source: docs/clients/openwire.md. */
import { generate } from 'mqtt-packet';
import { expect, test } from 'vitest';
import { messageTooLarge } from '../../../../src/runtime/connections/jms/errors.ts';
import { deflateSync } from 'node:zlib';
import { amqp } from '../../../../src/core/amqp/index.ts';
import { encodeEntries } from '../../../../src/core/openwire/index.ts';
import { plainQueue } from '../../../../src/runtime/queues/stored-settings.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient, textContent } from '../../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../../support/memory/stomp-client.ts';
import { addSmallQueue, stallOf } from '../jms/small-queue.ts';

const numbers = (count: number): string[] => Array.from({ length: count }, (_, n) => String(n));

test('a send that is repeated after a failover is stored once, even if its queue is full by then', async () => {
  const pair = await AmqpPair.start();
  await addSmallQueue(pair, 900);
  const client = await OpenWireClient.connect(pair);
  const messages = numbers(900).map((text) => client.message('small', text, { responseRequired: true }));
  client.write(...messages);
  await pair.until(() => pair.lengthOf('small') === 900, 10_000);
  await pair.takeOver('crash');
  const again = await OpenWireClient.connect(pair, { isReconnect: true }, client.id);
  const answers = messages.map((message) => again.ask(message));
  await pair.run(2_000);
  expect([new Set(answers.map((answer) => answer())), pair.lengthOf('small')]).toEqual([
    new Set(['ok']),
    900,
  ]);
});

test('sends wait at a full queue in their order, while the same connection acknowledges', async () => {
  const pair = await AmqpPair.start();
  await addSmallQueue(pair, 7);
  const client = await OpenWireClient.connect(pair);
  await client.consume('small');
  client.write(...numbers(59).map((text) => client.message('small', text)));
  const last = client.ask(client.message('small', '59'));
  await pair.run(6_000);
  expect([last(), client.texts]).toEqual(['no answer', numbers(7)]);
  expect(pair.server.connections.spaceGate.lasting).toMatchObject([{ queue: 'small' }]);
  for (let n = 0; n < 60; n += 5)
    expect(await client.request(client.ack(client.messages.slice(n, n + 5)))).toBe('ok');
  expect([last(), client.texts, client.errors]).toEqual(['ok', numbers(60), '']);
  expect(pair.server.connections.spaceGate.lasting).toEqual([]);
});

test('beyond the memory budget the server stops reading, says why, and loses nothing', async () => {
  const pair = await AmqpPair.start({ amqp: { messageSizeMax: 20_000, transactionSizeMax: 20_000 } });
  await addSmallQueue(pair, 2);
  const client = await OpenWireClient.connect(pair);
  await client.consume('small', { prefetch: 1 });
  client.write(...numbers(40).map((text) => client.message('small', text)));
  await pair.run(40_000);
  expect(await client.request(client.ack(client.messages))).toBe('no answer');
  expect(pair.codes).toContain('primary: LS_JMS_BLOCKED');
  expect(stallOf(pair, 'small')?.why).toMatch(/are not read.*is full/);
  expect(pair.server.amqp.blockedClients[0]?.why).toContain('is full');
  await addSmallQueue(pair, 100);
  await pair.run(2_000);
  expect([pair.lengthOf('small'), client.isEnded]).toEqual([39, false]);
});

test('a transaction waits for space, and one with a refused message stores nothing', async () => {
  const pair = await AmqpPair.start();
  await addSmallQueue(pair, 1);
  await pair.fill('small', 'first');
  const client = await OpenWireClient.connect(pair);
  const [waiting, refused] = [client.begin(), client.begin()];
  client.write(
    client.message('small', 'a', waiting),
    client.message('q', 'b', refused),
    client.message('a.*', 'c', refused),
  );
  const answer = client.ask(waiting.commit);
  expect(await client.request(refused.commit)).toMatch(/TransactionRolledBack.*wildcards/);
  expect([answer(), pair.lengthOf('q')]).toEqual(['no answer', 0]);
  await addSmallQueue(pair, 2);
  expect([answer(), pair.lengthOf('small')]).toEqual(['ok', 2]);
});

test.each([
  [
    'too large',
    { content: textContent('x'.repeat(400_000)) },
    /ResourceAllocation.*amqp.messageSizeMax is 100000. Send less, or raise/,
  ],
  [
    'too large when inflated',
    { content: deflateSync(textContent('x'.repeat(5_000_000))), isCompressed: true },
    /inflated.*amqp.messageSizeMax/,
  ],
  ['not compressed as it says', { isCompressed: true }, /can't be inflated/],
  [
    'on a schedule',
    { properties: encodeEntries([['AMQ_SCHEDULED_CRON', '0 * * * *']]) },
    /AMQ_SCHEDULED_DELAY.*UNSUPPORTED/,
  ],
  ['in an XA branch that has not begun', { transactionId: { kind: 'XaTransactionId' } }, /LS_XA_INCOMPLETE/],
  ['for statistics', { destination: { kind: 'queue', name: 'ActiveMQ.Statistics.Broker' } }, /metrics/],
  ['for an empty list', { destination: { kind: 'topic', name: ', ,' } }, /has 0 destinations/],
] as const)('a message that is %s is refused, and its connection goes on', async (_, fields, expected) => {
  const pair = await AmqpPair.start({ amqp: { messageSizeMax: 100_000 } });
  const client = await OpenWireClient.connect(pair);
  expect(await client.request(client.message('q', 'bad', fields))).toMatch(expected);
  expect([await client.request(client.message('q', 'good')), pair.lengthOf('q')]).toEqual(['ok', 1]);
});

test("a time to live does not depend on the sender's clock, but a bridge's message does not live anew", async () => {
  const pair = await AmqpPair.start();
  const [client, bridge] = [await OpenWireClient.connect(pair), new OpenWireClient(pair)];
  bridge.write({ kind: 'BrokerInfo' });
  await bridge.logIn();
  const times = { timestamp: 1_000, expiration: 61_000 };
  await client.request(client.message('q', 'slow clock', times));
  await bridge.request(bridge.message('q', 'old', times));
  await client.consume('q');
  expect(client.texts).toEqual(['slow clock']);
  expect(client.messages[0]?.expiration).toBeGreaterThan(pair.server.connections.now());
});

test('a send to a list reaches all its destinations or none, and is stored once in each', async () => {
  const pair = await AmqpPair.start();
  await addSmallQueue(pair, 1);
  await pair.fill('small', 'first');
  const [client, subscriber] = [await OpenWireClient.connect(pair), await OpenWireClient.connect(pair)];
  await subscriber.consume('topic://t');
  expect(await client.request(client.message('q,a.*', 'refused'))).toMatch(/wildcards/);
  const message = client.message('q,small,topic://t,q', 'all', { isPersistent: false });
  const answer = client.ask(message);
  await pair.run(1_000);
  expect([answer(), pair.lengthOf('q'), subscriber.texts]).toEqual(['no answer', 0, []]);
  await addSmallQueue(pair, 9);
  await pair.run(1_000);
  expect([answer(), subscriber.texts]).toEqual(['ok', ['all']]);
  expect(subscriber.messages[0]?.originalDestination?.name).toBe('q,small,topic://t,q');
  const again = await OpenWireClient.connect(pair, { isReconnect: true }, client.id);
  expect([await again.request(message), pair.lengthOf('q'), pair.lengthOf('small')]).toEqual(['ok', 1, 2]);
  const stomp = await StompClient.connect(pair);
  await stomp.send(frame('SEND|destination:/queue/q,/queue/small'));
  expect([pair.lengthOf('q'), pair.lengthOf('small')]).toEqual([2, 3]);
});

test('the transactions of a pool may together be larger than one may be', async () => {
  const amqpOptions = {
    messageSizeMax: 100_000,
    transactionSizeMax: 100_000,
    unfinishedSizeMax: 1024 * 1024,
  };
  const pair = await AmqpPair.start({ amqp: amqpOptions });
  const client = await OpenWireClient.connect(pair);
  const transactions = numbers(9).map(() => client.begin());
  client.write(...transactions.map((one) => client.message('q', 'x'.repeat(60_000), one)));
  const answers = transactions.map(({ commit }) => client.ask(commit));
  await pair.run(2_000);
  expect([pair.lengthOf('q'), answers[8]?.()]).toEqual([
    8,
    expect.stringContaining('half of amqp.unfinishedSizeMax'),
  ]);
});

const delayed = (ms: number, ttl = 0) => {
  const properties = encodeEntries([['AMQ_SCHEDULED_DELAY', amqp.long(ms)]]);
  return { properties, timestamp: 1_000, expiration: ttl && 1_000 + ttl };
};

test.each(['switchover', 'crash'] as const)(
  'a delayed message for a topic outlasts a %s, and goes once to those who subscribe when it is due',
  async (how) => {
    const pair = await AmqpPair.start();
    const client = await OpenWireClient.connect(pair);
    const message = client.message('topic://a.t', 'later', delayed(60_000, 5_000));
    await client.request(message);
    await pair.takeOver(how);
    const [again, other] = [
      await OpenWireClient.connect(pair, { isReconnect: true }, client.id),
      await OpenWireClient.connect(pair),
    ];
    await again.request(message);
    await again.consume('topic://a.*', { isNoLocal: true });
    await other.consume('topic://a.*.>.>');
    await pair.run(20_000);
    expect(other.texts).toEqual([]);
    await pair.run(60_000);
    expect([other.texts, again.texts, pair.lengthOf('delayed#topics')]).toEqual([['later'], [], 0]);
    expect(other.messages[0]).toMatchObject({
      destination: { kind: 'topic', name: 'a.t' },
      properties: null,
    });
  },
);

test('one that is due during a switchover waits until the subscribers are back', async () => {
  const pair = await AmqpPair.start();
  const client = await OpenWireClient.connect(pair);
  await client.consume('topic://t');
  await client.request(client.message('topic://t', 'later', delayed(410)));
  await pair.takeOver('switchover');
  const again = await OpenWireClient.connect(pair, { isReconnect: true }, client.id);
  await again.consume('topic://t');
  await pair.run(3_000);
  expect([client.texts, again.texts]).toEqual([[], ['later']]);
});

test('a delayed message waits for a full queue of its topic, without holding up other topics', async () => {
  const pair = await AmqpPair.start();
  const { name, settings } = plainQueue('small', ['full']);
  const bounds = { ...settings.bounds, messages: 1 };
  await pair.commit({ type: 'defineQueue', origin: 'operator', name, settings: { ...settings, bounds } });
  const [client, reader] = [await OpenWireClient.connect(pair), await OpenWireClient.connect(pair)];
  await client.consume('topic://free');
  for (const topic of ['full', 'full', 'free'])
    await client.request(client.message(`topic://${topic}`, topic, delayed(100)));
  await pair.run(60_000);
  expect([client.texts, pair.lengthOf('delayed#topics')]).toEqual([['free'], 1]);
  await reader.consume('small');
  await reader.request(reader.ack(reader.messages));
  await pair.run(5_000);
  expect([reader.texts, pair.lengthOf('delayed#topics')]).toEqual([['full', 'full'], 0]);
  expect(await client.request(client.message('delayed#topics', 'forged'))).toMatch(/InvalidDestination/);
});

test('the time to live starts when the delay ends, also in STOMP', async () => {
  const pair = await AmqpPair.start();
  const [client, stomp] = [await OpenWireClient.connect(pair), await StompClient.connect(pair)];
  await client.consume('q');
  await client.request(client.message('q', 'in time', delayed(8_000, 6_000)));
  await client.request(client.message('unread', 'expires', delayed(8_000, 6_000)));
  const expires = Math.round(pair.server.connections.now()) + 6_000;
  await stomp.send(frame(`SEND|destination:/queue/q|AMQ_SCHEDULED_DELAY:8000|expires:${expires}`));
  await pair.run(10_000);
  expect([client.messages.length, pair.lengthOf('unread')]).toEqual([2, 1]);
  await pair.run(10_000);
  expect(pair.lengthOf('unread')).toBe(0);
});

test('an MQTT client that may read all queues gets no delayed message of a topic', async () => {
  const pair = await AmqpPair.start();
  let heard = '';
  const socket = pair.serving.port.connect({
    data: (bytes) => void (heard += bytes.toString()),
    closed: () => undefined,
  });
  socket.send(generate({ cmd: 'connect', clientId: 'curious' }));
  socket.send(generate({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: '$queue/#', qos: 0 }] }));
  const client = await OpenWireClient.connect(pair);
  await client.request(client.message('topic://t', 'secret', delayed(100)));
  await client.request(client.message('q', 'public'));
  expect([heard.includes('secret'), heard.includes('public')]).toEqual([false, true]);
});

test('nobody is told to raise a size limit that is at its maximum', () => {
  expect(JSON.stringify(messageTooLarge(40e6, 32 * 1024 ** 2))).toContain('That is its maximum');
});
