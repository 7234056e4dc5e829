/** What an AMQP client notices of the limits, such as those for selectors, annotations and messages that it does not read. */
import { expect, test } from 'vitest';
import { amqp, DESCRIPTOR, encodeAmqpFrame, encodeAmqpValue } from '../../../../src/core/amqp/index.ts';
import { defaultAmqp, defaultMqtt } from '../../../../src/verify/simulator/pair/sim-pair.ts';
import {
  AmqpPair,
  inTransaction,
  modified,
  selectorFilter,
  textMessage,
} from '../../../support/memory/amqp-pair.ts';

const MIB = 1024 * 1024;
/** Takes 60 steps for each character of `p`. */
const filters = selectorFilter(`p NOT LIKE '%${'b'.repeat(1_900)}'`);
const withProperty = (length: number, durable = true): Record<string, unknown> =>
  textMessage(String(length), { durable, application_properties: { p: 'a'.repeat(length) } });

test('a client is told the default limits', async () => {
  const client = await (await AmqpPair.start()).connect();
  const link = await client.sender('q');
  expect([
    client.last('open'),
    client.last('begin'),
    client.answerTo(link),
    client.last('flow'),
  ]).toMatchObject([
    { frameSizeMax: MIB, channelMax: 2047, idleTimeout: 10_000 },
    { handleMax: 65_535 },
    { messageSizeMax: 16 * MIB },
    { credit: 500 },
  ]);
  expect(defaultAmqp).toMatchObject({
    transactionTimeout: 300_000,
    transactionMessagesMax: 10_000,
    transactionSizeMax: 32 * MIB,
    unfinishedSizeMax: 256 * MIB,
  });
});

test('a quota ends only the link that passes it, and the error names the option', async () => {
  const pair = await AmqpPair.start({
    mqtt: { ...defaultMqtt, subscriptionsMax: 1 },
    amqp: { messageSizeMax: 1024 },
  });
  const client = await pair.connect();
  await client.consume('q');
  await client.receiver('q');
  await client.sendAll(await client.sender('q'), ['x'.repeat(1024)]);
  await client.sendAll(await client.sender('q'), ['small']);
  expect(client.frames.filter(({ type }) => type === 'detach')).toMatchObject([
    {
      error: {
        condition: 'amqp:resource-limit-exceeded',
        description: expect.stringContaining('mqtt.subscriptionsMax'),
      },
    },
    {
      error: {
        condition: 'amqp:link:message-size-exceeded',
        description: expect.stringContaining('amqp.messageSizeMax'),
      },
    },
  ]);
  expect(client.bodies).toEqual(['small']);
});

test('the unfinished messages of all links of a connection have one limit', async () => {
  const pair = await AmqpPair.start({ amqp: { transactionSizeMax: 4_000, messageSizeMax: 4_000 } });
  const client = await pair.connect();
  const handles = [await client.sender('q'), await client.sender('q')];
  for (const [deliveryId, handle] of handles.entries())
    client.write(
      { type: 'transfer', handle, deliveryId, tag: Buffer.of(deliveryId), hasMore: true },
      Buffer.alloc(2_500),
    );
  expect(await client.answers()).toEqual(['detach h1 closed amqp:resource-limit-exceeded']);
  expect(client.last('detach').error?.description).toContain('amqp.transactionSizeMax is 4000');
});

test('a message that is too long for the selectors of its subscribers is rejected with the remedy', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  await client.consume('topic://t', { filters });
  await client.consume('topic://t', { filters, durable: 2 });
  const handle = await client.sender('topic://t');
  expect(await client.sendAll(handle, [withProperty(255_000)])).toEqual([
    'disposition #0 rejected amqp:resource-limit-exceeded',
  ]);
  expect(client.last('disposition').state).toMatchObject({
    error: { description: expect.stringContaining('search with LIKE') },
  });
  expect(pair.server.broker.selectorSteps).toBe(0);
  await client.sendAll(handle, [withProperty(1_000)]);
  expect(client.bodies).toEqual(['1000', '1000']);
});

test('costly messages that skip the journal are read one in a turn', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect();
  await client.consume('topic://t', { filters });
  const handle = await client.sender('topic://t');
  const { broker } = pair.server;
  for (let n = 0; n < 10; n += 1) client.send(handle, withProperty(20_000, false), { isSettled: true });
  await pair.until(() => broker.selectorSteps > 0, 1_000);
  expect(broker.selectorSteps).toBeLessThan(2 * 60 * 20_000);
  await client.answers();
  expect(client.bodies).toHaveLength(10);
});

test('above a limit for annotations, a message returns without them, and the log shows why', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'm');
  const client = await pair.connect();
  await client.consume('q');
  const annotate = async (id: number, note: string): Promise<unknown> => {
    client.dispose(id, modified(false, false, new Map([['x-opt-note', note]])));
    await client.answers();
    return client.received[id + 1]?.message['message_annotations'];
  };
  expect(await annotate(0, 'kept')).toMatchObject({ 'x-opt-note': 'kept' });
  expect(await annotate(1, 'n'.repeat(4_096))).toMatchObject({ 'x-opt-note': 'kept' });
  expect(pair.said('were not stored, because they would have more than 4096 bytes')).toBe(true);
});

test('annotations count towards the size of a transaction', async () => {
  const pair = await AmqpPair.start({ amqp: { transactionSizeMax: 5_000 } });
  await pair.fill('q', '1', '2');
  const client = await pair.connect();
  await client.consume('q');
  const [transactionId, note] = [await client.declare(), new Map([['x-opt-note', 'n'.repeat(3_000)]])];
  for (const id of [0, 1]) client.dispose(id, inTransaction(transactionId, modified(false, true, note)));
  client.discharge(transactionId, 'commit');
  expect((await client.answers()).join()).toContain('rejected');
  expect([pair.said('amqp.transactionSizeMax is 5000'), pair.lengthOf('q')]).toEqual([true, 2]);
});

test(
  'the consumers of a client that does not read share one body, and all get it when it reads',
  { tags: ['slow'] },
  async () => {
    const pair = await AmqpPair.start({ deliveryBytesMax: 64 * MIB });
    const [producer, client] = [await pair.connect(), await pair.connect()];
    producer.send(
      await producer.sender('q'),
      encodeAmqpValue(amqp.described(DESCRIPTOR.data, amqp.binary(Buffer.alloc(8 * MIB)))),
    );
    await producer.answers(5_000);
    const handles: number[] = [];
    for (let n = 0; n < 12; n += 1) handles.push(await client.receiver('q', { distributionMode: 'copy' }));
    const held = (): number => pair.server.connections.deliveryBudget.use.bytes;
    const windows = { nextIncomingId: 0, incomingWindow: 1, nextOutgoingId: 1, outgoingWindow: 1 };
    const flows = handles.map((handle) =>
      encodeAmqpFrame(0, { type: 'flow', ...windows, handle, deliveryCount: 0, credit: 1 }),
    );
    // Otherwise the end of the turn would stop the dispatch before the limit does.
    pair.server.turns.deliver.stepsMax = Infinity;
    client.writeBytes(Buffer.concat(flows));
    await client.answers(2_000);
    expect(Math.floor(held() / MIB)).toBe(8);
    client.flow(null);
    await pair.until(() => client.received.length === 12, 20_000);
    await pair.run(1_000);
    expect([client.received.length, Math.floor(held() / MIB)]).toEqual([12, 0]);
  },
);

test('beyond the channel-max, Qpid JMS gets the only condition that stops its failover', async () => {
  const client = await (await AmqpPair.start()).connect();
  client.writeBytes(
    encodeAmqpFrame(2048, { type: 'begin', nextOutgoingId: 1, incomingWindow: 1, outgoingWindow: 1 }),
  );
  expect(await client.answers()).toEqual(['close amqp:unauthorized-access']);
});
