/** Every connection makes progress in both directions, and its keep-alive holds under load. */
import { expect, test, vi } from 'vitest';
import { turnsOf } from '../../../src/base/index.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import {
  ConnectionHarness,
  pubackPacket,
  publishPacket,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';

const PING = 'c000';

/** A durable subscriber with a keep-alive of 10 s, and a publisher. */
async function start(options: ConstructorParameters<typeof ConnectionHarness>[0] = {}) {
  const server = new ConnectionHarness({ backlogSizeMax: 65_536, ...options });
  await server.connections.open();
  const reader = server.connected('reader', { isDurable: true, keepAlive: 10 });
  reader.send(subscribePacket(1, 't'));
  const writer = server.connected('writer');
  const publish = (count: number): void => {
    for (let n = 1; n <= count; n += 1) writer.send(publishPacket('t', 'x'.repeat(10_000), n));
    server.proposals.commit();
  };
  reader.received();
  return { server, reader, writer, publish };
}

test('acknowledgements and messages are read while the backlog is full', async () => {
  const { server, reader, publish } = await start();
  reader.isReading = false;
  publish(20);
  reader.send(pubackPacket(1), publishPacket('receipts', 'done', 1));
  expect(server.proposals.ops).toEqual(['settle', 'publish']);
});

test('a client that reads no answers is read no further, until its backlog shrinks', async () => {
  const { server, reader, publish } = await start();
  reader.isReading = false;
  publish(20);
  const full = reader.backlog();
  reader.send(PING.repeat(140_000));
  await server.clock.run(20_000);
  expect([reader.backlog() - full, reader.isPaused, reader.isOpen]).toEqual([256 * 1024, true, true]);
  reader.readBytes(100_000);
  publish(1);
  await server.clock.run(1);
  expect(reader.isPaused).toBe(false);
});

test('a backlog that is filled as fast as it is read is no stall', async () => {
  const { server, reader, publish } = await start({ stallTimeout: 3_000 });
  reader.isReading = false;
  publish(7);
  for (let n = 0; n < 10; n += 1) {
    reader.readBytes(10_000);
    publish(1);
    await server.clock.run(1_000);
  }
  expect(reader.isOpen).toBe(true);
});

test('under backpressure, a subscriber goes on and a publisher waits', async () => {
  const { server, reader, writer, publish } = await start({ inFlightMax: 1 });
  publish(2);
  server.proposals.isDiskBehind = true;
  writer.send(publishPacket('t', 'later', 3));
  reader.send(pubackPacket(1));
  expect([reader.packets().length, server.proposals.ops]).toEqual([2, ['settle']]);
});

test('under backpressure, publishers take turns', async () => {
  const { server } = await start({ pendingSizeMax: 10 });
  const writers = ['a', 'b', 'c'].map((name) => server.connected(name));
  for (const writer of writers)
    writer.send(Buffer.concat([1, 2, 3, 4, 5, 6, 7].map((n) => publishPacket('u', '0123456789', n))));
  for (let n = 0; n < 7; n += 1) server.proposals.commitOnce();
  expect(writers.map((writer) => writer.packets().length)).toEqual([3, 2, 2]);
});

test.each(['backpressure', 'a spent budget', 'a full backlog'])(
  'with %s, a silent client is closed in time',
  async (load) => {
    const { server, reader, writer, publish } = await start();
    reader.isReading = load !== 'a full backlog';
    publish(20);
    server.proposals.isDiskBehind = load === 'backpressure';
    if (load === 'a spent budget') turnsOf(server.clock).read.stepsMax = 0;
    else writer.send(publishPacket('t', 'more', 21));
    await server.clock.run(14_999);
    expect(reader.isOpen).toBe(true);
    await server.clock.run(1);
    expect(server.lines.map(({ code }) => code)).toEqual(['LS_KEEP_ALIVE']);
  },
);

test('a client is not closed while its bytes wait unread', async () => {
  const { server, reader } = await start();
  server.proposals.isDiskBehind = true;
  reader.send(publishPacket('u', 'm', 1));
  await server.clock.run(100_000);
  server.proposals.isDiskBehind = false;
  server.connections.checkBackpressure();
  await server.clock.run(14_999);
  expect([reader.isOpen, server.proposals.ops]).toEqual([true, ['publish']]);
  await server.clock.run(1);
  expect(reader.isOpen).toBe(false);
});

test('nor if they are in the socket when its timer runs', async () => {
  const { server, reader } = await start();
  server.clock.after(15_000, () => reader.send(PING));
  await server.clock.run(16_000);
  expect(reader.isOpen).toBe(true);
});

test('AMQP: outcomes and transfers are read behind a message that is larger than the backlog', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('files', 'small', 'x'.repeat(2_000_000));
  const client = await pair.connect();
  const [files, receipts] = [await client.receiver('files'), await client.sender('receipts')];
  pair.serving.port.block(['toClient']);
  client.flow(files, 10);
  await client.answers();
  client.dispose(0);
  client.send(receipts, 'done');
  await client.answers();
  expect([pair.lengthOf('files'), pair.lengthOf('receipts')]).toEqual([1, 1]);
});

test.each(['overflow', 'purge'])(
  'AMQP: a presettled consumer goes on after the %s of the messages that were taken for it',
  async (how) => {
    const pair = await AmqpPair.start();
    const bounds = { messages: 2, bytes: 100_000, whenFull: 'dropOldest' } as const;
    await pair.commit({
      type: 'defineQueue',
      origin: 'operator',
      name: 'q',
      settings: { readers: 'clients', filters: [], qos: 1, failuresMax: 0, bounds },
    });
    await pair.fill('q', 'a', 'b');
    const client = await pair.connect();
    const [receiver, sender] = [
      await client.receiver('q', {}, { senderSettleMode: 'settled' }),
      await client.sender('q'),
    ];
    const queue = pair.server.broker.queues.get('q')?.opId;
    if (how === 'purge') pair.server.replication.pipeline.propose({ type: 'purgeQueue', queue }, null);
    for (const text of ['c', 'd']) client.send(sender, text);
    client.flow(receiver, 1);
    await client.answers();
    expect(client.bodies).toEqual([how === 'purge' ? 'c' : 'a']);
  },
);

test('AMQP: while checkpoints are behind, a producer waits although it has credit, and a consumer goes on', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('orders', 'one');
  const [producer, consumer] = [await pair.connect(), await pair.connect()];
  const [scans, orders] = [await producer.sender('scans'), await consumer.receiver('orders')];
  const isBehind = vi.spyOn(pair.server.replication.pipeline, 'isBehind').mockReturnValue(true);
  for (let n = 0; n < 20; n += 1) producer.send(scans, 'x'.repeat(10_000));
  consumer.flow(orders, 1);
  await consumer.answers();
  consumer.dispose(0);
  await consumer.answers();
  expect([pair.lengthOf('scans'), pair.lengthOf('orders')]).toEqual([1, 0]);
  isBehind.mockRestore();
  pair.server.connections.checkBackpressure();
  await producer.answers();
  expect(pair.lengthOf('scans')).toBe(20);
});

test.each([
  ['backpressure', 44],
  ['a spent budget', 300],
])('with %s, the server stops reading ahead if hundreds of clients wait', async (load, stopped) => {
  const { server } = await start({ connectionRateMax: 0 });
  const stopReading = vi.fn();
  const devices = Array.from({ length: 300 }, (_, n) =>
    Object.assign(server.connected(`d${n}`), { stopReading }),
  );
  server.proposals.isDiskBehind = load === 'backpressure';
  if (load === 'a spent budget') turnsOf(server.clock).read.stepsMax = 0;
  for (const id of [1, 2])
    for (const device of devices) if (!device.isPaused) device.send(publishPacket('u', 'm', id));
  expect(stopReading).toHaveBeenCalledTimes(stopped);
  server.proposals.isDiskBehind = false;
  turnsOf(server.clock).read.stepsMax = Infinity;
  server.connections.checkBackpressure();
  await server.clock.run(1);
  expect(server.proposals.ops).toHaveLength(load === 'backpressure' ? 300 : 600);
  expect(devices.filter(({ isPaused }) => isPaused)).toEqual([]);
});
