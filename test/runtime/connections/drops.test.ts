/** Each message that is dropped on its way to a client is counted and logged. Source: docs/operate/monitoring.md. */
import { expect, test } from 'vitest';
import { AmqpPair, textMessage } from '../../support/memory/amqp-pair.ts';
import { ConnectionHarness } from '../../support/memory/connection-harness.ts';
import { frame, StompClient } from '../../support/memory/stomp-client.ts';
import { ack, connected, lasting, packetsOf, publish, subscribe } from '../v5.ts';
import { addSmallQueue } from './jms/small-queue.ts';

const KIB = 'x'.repeat(1024);

async function serving(backlogSizeMax = 64 * 1024) {
  const server = new ConnectionHarness({ backlogSizeMax });
  await server.connections.open();
  server.proposals.commit();
  const writer = connected(server, 'w');
  let messageId = 0;
  const send = (topic: string, payload: string, more: object = {}): void => {
    writer.send(publish(topic, payload, { messageId: (messageId += 1), ...more }));
    server.proposals.commit();
  };
  const reader = (filter: string, qos: 0 | 1, more: Parameters<typeof connected>[2] = {}) => {
    const client = connected(server, 'r', more);
    client.send(subscribe(1, filter, { qos }));
    server.proposals.commit();
    client.received();
    return client;
  };
  const reported = async () => {
    await server.clock.run(1);
    const lines = server.lines.filter(({ code }) => code === 'LS_CLIENT_DROPPED');
    return [server.connections.stats().droppedMessages, ...lines.map(({ text }) => text)];
  };
  return { server, send, reader, reported };
}

test.each(['t', '$share/g/t'])('a slow subscriber of %s misses messages with QoS 0', async (filter) => {
  const { send, reader, reported } = await serving();
  const client = reader(filter, 0);
  client.isReading = false;
  for (let n = 0; n < 100; n += 1) send('t', KIB, { qos: 0 });
  const missed = 100 - packetsOf(client).length;
  expect(await reported()).toEqual([
    missed,
    expect.stringMatching(`^${missed} messages were dropped, .*QoS 0.*mqtt.backlogSizeMax`),
  ]);
});

test.each([
  ['t', 0],
  ['t', 1],
  ['$share/g/t', 0],
  ['$share/g/t', 1],
] as const)('a message is too large for a subscriber of %s with QoS %i', async (filter, qos) => {
  const { send, reader, reported } = await serving();
  reader(filter, qos, { properties: { maximumPacketSize: 200 } });
  send('t', KIB);
  expect(await reported()).toEqual([1, expect.stringContaining('only smaller ones')]);
});

test.each(['t', '$share/g/t'])('a subscriber of %s rejects a message', async (filter) => {
  const { send, reader, reported } = await serving();
  const client = reader(filter, 1);
  send('t', 'a');
  client.send(ack('puback', packetsOf(client)[0]?.messageId ?? 0, 0x80));
  expect(await reported()).toEqual([1, expect.stringContaining('rejected')]);
});

test.each(['t', '$share/g/t'])('messages for %s expire, or end with a durable session', async (filter) => {
  const { server, send, reader, reported } = await serving();
  reader(filter, 1, lasting(1_000)).dropConnection();
  await server.clock.run(1);
  send('t', 'brief', { properties: { messageExpiryInterval: 1 } });
  await server.clock.run(2_000);
  reader(filter, 1, lasting(1_000)).dropConnection();
  await server.clock.run(1);
  for (const payload of ['a', 'b']) send('t', payload);
  connected(server, 'r');
  expect(await reported()).toEqual([3, expect.stringContaining('because of the expiry')]);
  // The next line is not due yet, but it must not be lost.
  await server.connections.close('a test');
  expect((await reported()).at(-1)).toMatch(/^2 messages were dropped, because durable sessions ended/);
});

test('retained messages leave half of the backlog to live ones, and none overtakes the other', async () => {
  const { server, send, reader, reported } = await serving(1024 * 1024);
  for (let n = 0; n < 3_000; n += 1) send(`t/${n}`, KIB, { retain: true });
  const client = reader('other', 0);
  client.isReading = false;
  client.send(subscribe(2, 't/#', { qos: 0 }));
  server.proposals.commit();
  await server.clock.run(100);
  for (let n = 0; n < 3_000; n += 8) send(`t/${n}`, `new${KIB}`, { retain: true });
  client.startReading();
  await server.clock.run(100);
  const states = new Map(
    packetsOf(client).flatMap((one) => (one.cmd === 'publish' ? [[one.topic, String(one.payload)]] : [])),
  );
  expect(states.size).toBe(3_000);
  expect([...states.values()].filter((state) => state.startsWith('new'))).toHaveLength(375);
  expect(await reported()).toEqual([0]);
});

test("a topic's consumer rejects a message, and another expires before it has credit", async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  const link = await client.receiver('topic://t');
  await pair.fill('topic://t', textMessage('brief', { ttl: 100 }), 'bad');
  client.flow(link, 10);
  await client.answers();
  client.dispose(client.received[0]?.id ?? 0, { type: 'rejected', error: null });
  await pair.run(60_000);
  expect(pair.server.connections.stats().droppedMessages).toBe(2);
  expect([pair.said('because of the expiry'), pair.said('subscribers rejected')]).toEqual([true, true]);
});

test('an unconfirmed message is counted if it still waits for space when its server hands over', async () => {
  const pair = await AmqpPair.start();
  await addSmallQueue(pair, 1);
  const [client, { connections }] = [await StompClient.connect(pair), pair.server];
  await client.send(...['a', 'b'].map((body) => frame('SEND|destination:/queue/small', body)));
  await pair.takeOver('switchover');
  expect([pair.lengthOf('small'), connections.stats().droppedMessages]).toEqual([1, 1]);
});

test('a late reply is counted if its sender is not told', async () => {
  const pair = await AmqpPair.start();
  const [requester, responder] = [await StompClient.connect(pair), await StompClient.connect(pair)];
  await requester.send(frame('SEND|destination:/queue/q|reply-to:/temp-queue/mine'), frame('DISCONNECT'));
  await responder.send(frame('SUBSCRIBE|id:1|destination:/queue/q'));
  await responder.send(frame(`SEND|destination:${responder.messages[0]?.headers['reply-to']}`));
  expect([responder.isEnded, pair.server.connections.stats().droppedMessages]).toEqual([false, 1]);
});
