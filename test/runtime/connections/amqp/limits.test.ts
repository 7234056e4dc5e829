/** What an AMQP client notices of the limits for selectors, annotations and messages that it does not read. */
import { expect, test } from 'vitest';
import { amqp, DESCRIPTOR, encodeAmqpFrame, encodeAmqpValue } from '../../../../src/core/amqp/index.ts';
import type { ConnectedClient } from '../../../../src/runtime/connections/amqp/connected-client.ts';
import { AmqpPair, modified, selectorFilter, textMessage } from '../../../support/memory/amqp-pair.ts';

const MIB = 1024 * 1024;
/** Takes 60 steps for each character of `p`. */
const filters = selectorFilter(`p NOT LIKE '%${'b'.repeat(1_900)}'`);
const withProperty = (length: number, durable = true): Record<string, unknown> =>
  textMessage(String(length), { durable, application_properties: { p: 'a'.repeat(length) } });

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

test('the consumers of a client that does not read hold 64 MiB, and get the rest when it reads', async () => {
  const pair = await AmqpPair.start();
  const [producer, client] = [await pair.connect(), await pair.connect()];
  producer.send(
    await producer.sender('q'),
    encodeAmqpValue(amqp.described(DESCRIPTOR.data, amqp.binary(Buffer.alloc(8 * MIB)))),
  );
  await producer.answers(5_000);
  const handles: number[] = [];
  for (let n = 0; n < 12; n += 1) handles.push(await client.receiver('q', { distributionMode: 'copy' }));
  const held = (): number =>
    Math.max(...Array.from(pair.server.amqp.clients(), (one) => (one as ConnectedClient).unsentBytes));
  const windows = { nextIncomingId: 0, incomingWindow: 1, nextOutgoingId: 1, outgoingWindow: 1 };
  const flows = handles.map((handle) =>
    encodeAmqpFrame(0, { type: 'flow', ...windows, handle, deliveryCount: 0, credit: 1 }),
  );
  client.writeBytes(Buffer.concat(flows));
  await client.answers(2_000);
  expect(Math.floor(held() / MIB)).toBe(64);
  client.flow(null);
  await pair.until(() => client.received.length === 12, 20_000);
  expect([client.received.length, held()]).toEqual([12, 0]);
});
