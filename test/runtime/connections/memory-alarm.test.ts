/** What clients notice of a memory alarm. Source: docs/reference/limits.md, "The memory alarm". */
import { expect, test } from 'vitest';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { frame, StompClient } from '../../support/memory/stomp-client.ts';

const MIB = 1024 * 1024;
const send = (queue: string, body: string): string =>
  frame(`SEND|destination:/queue/${queue}|persistent:true|receipt:${body}`, body);
const subscribe = (queue: string): string =>
  frame(`SUBSCRIBE|id:1|destination:/queue/${queue}|ack:client-individual|prefetch-count:0`);

test('producers wait, and a consumer gets and settles one message at a time, also if it produces', async () => {
  const pair = await AmqpPair.start({ deliveryBytesMax: 64 * MIB });
  await pair.fill('in', 'a', 'b', 'c', 'd');
  const [producer, relay] = [await StompClient.connect(pair), await StompClient.connect(pair)];
  const { memoryAlarm } = pair.server.connections;
  memoryAlarm.raise();
  expect(await producer.send(send('other', 'waits'))).toEqual([]);
  expect(await relay.send(subscribe('in'))).toEqual(['a']);
  const answers = await relay.send(send('out', 'A'), relay.answer('ACK', 'a'));
  expect([...answers, ...(await relay.send())].sort()).toEqual(['RECEIPT A', 'b']);
  expect([pair.lengthOf('in'), pair.lengthOf('other'), pair.states]).toEqual([3, null, 'ACTIVE/PASSIVE']);
  memoryAlarm.clear();
  expect(await producer.send()).toEqual(['RECEIPT waits']);
  expect(relay.messages.map(({ body }) => body)).toEqual(['a', 'b', 'c', 'd']);
});

test('the client that holds most is disconnected with the reason, and its messages have not failed', async () => {
  const pair = await AmqpPair.start({ deliveryBytesMax: 64 * MIB });
  const clients: StompClient[] = [];
  for (const count of [400, 200, 1]) {
    const client = await StompClient.connect(pair);
    await client.send(...Array.from({ length: count }, (_, n) => send(`q${count}`, `${n}`)));
    await client.send(subscribe(`q${count}`));
    clients.push(client);
  }
  expect(pair.server.connections.disconnectLargest(1)).toBe(1);
  await pair.run(1_000);
  expect(clients.map(({ isEnded }) => isEnded)).toEqual([true, false, false]);
  expect(pair.said('because the server is nearly out of memory')).toBe(true);
  expect([pair.lengthOf('q400'), pair.server.broker.queue('q400').record.failures.size]).toEqual([400, 0]);
  expect(pair.server.connections.disconnectLargest(Infinity), 'a small client stays').toBe(1);
});
