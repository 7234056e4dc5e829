/**
 * What the server holds for clients counts at its real size, and is free again afterwards. Source: docs/reference/limits.md.
 *
 * @module-tag slow
 */
import { deflateSync } from 'node:zlib';
import { generate, parser } from 'mqtt-packet';
import { expect, test } from 'vitest';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient, textContent } from '../../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../../support/memory/stomp-client.ts';
import { addSmallQueue } from './small-queue.ts';

const BUDGET = 1024 * 1024;
const heldBy = (pair: AmqpPair): number => pair.server.amqp.memoryUse?.bytes ?? 0;

async function withFullQueue(): Promise<AmqpPair> {
  const pair = await AmqpPair.start({ amqp: { unfinishedSizeMax: BUDGET } });
  await addSmallQueue(pair, 1);
  await pair.fill('small', 'first');
  return pair;
}

test.each([
  ['one large message', ['x'.repeat(50_000)]],
  ['a large message behind a small one', ['a', 'x'.repeat(50_000)]],
  ['a tiny message', ['a']],
])(
  'scripts that each leave %s behind stay within the budget, and what has waited arrives',
  async (_, bodies) => {
    const pair = await withFullQueue();
    for (let n = 0; n < 50; n += 1) {
      const script = await StompClient.connect(pair);
      script.socket.send(
        Buffer.from(bodies.map((body) => frame('SEND|destination:/queue/small', body)).join('')),
      );
      script.socket.close();
      await pair.run(300);
      expect(heldBy(pair)).toBeLessThanOrEqual(BUDGET);
    }
    expect(heldBy(pair)).toBeGreaterThan(BUDGET / 2);
    expect(pair.server.amqp.memoryUse?.holders[0]?.isConnected).toBe(false);
    const reader = await StompClient.connect(pair);
    await reader.send(frame('SUBSCRIBE|id:1|destination:/queue/small'));
    for (let ms = 0; ms < 10_000; ms += ms < 1_000 ? 1 : 1_000) {
      await pair.run(ms < 1_000 ? 1 : 1_000);
      expect(heldBy(pair)).toBeLessThanOrEqual(BUDGET);
    }
    expect(reader.messages.length).toBeGreaterThan(5);
    expect(reader.messages.length).toBeLessThanOrEqual(1 + 50 * bodies.length);
    expect(heldBy(pair)).toBe(0);
  },
);

test('a compressed message counts as inflated, and is refused clearly if it can not wait', async () => {
  const pair = await withFullQueue();
  const client = await OpenWireClient.connect(pair);
  const content = deflateSync(textContent('x'.repeat(200_000)));
  const answers = Array.from({ length: 20 }, (_, session) => {
    const message = client.message('small', '', { content, isCompressed: true });
    return client.ask({ ...message, producerId: { ...message.producerId, session } });
  });
  await pair.run(400);
  expect(answers.filter((answer) => answer() === 'no answer')).toHaveLength(3);
  expect(answers.at(-1)?.()).toMatch(/full.*amqp.unfinishedSizeMax/);
  expect(heldBy(pair)).toBeGreaterThan(600_000);
});

test('subscriptions count with their headers, and a new client can still consume', async () => {
  const capacity = { bytes: BUDGET / 0.75, heapBytes: BUDGET / 0.75 };
  const pair = await AmqpPair.start({ capacities: { primary: capacity } });
  const subscribe = (id: number, pad: number): string =>
    frame(`SUBSCRIBE|id:${id}|receipt:r|destination:/topic/t|pad:${'x'.repeat(pad)}`);
  const greedy = await StompClient.connect(pair);
  await greedy.send(...Array.from({ length: 17 }, (_, id) => subscribe(id, 20_200)));
  expect(heldBy(pair)).toBeGreaterThan(0.95 * BUDGET);
  expect(pair.server.amqp.memoryUse?.isForSubscriptions).toBe(true);
  const [openwire, amqp] = [await OpenWireClient.connect(pair), await pair.connect()];
  const [answers, refused] = [[] as string[], [] as boolean[]];
  for (let value = 0; value < 30; value += 1)
    answers.push(await openwire.consume('topic://t', { consumerId: { ...openwire.consumerId, value } }));
  for (let n = 0; n < 30; n += 1)
    refused.push(amqp.answerTo(await amqp.receiver('topic://t')).source === null);
  expect([answers[0], answers.at(-1), refused[0], refused.at(-1)]).toEqual([
    'ok',
    expect.stringContaining('limit for subscriptions'),
    false,
    true,
  ]);
  expect(await greedy.send(subscribe(99, 20_500))).toEqual([
    expect.stringMatching(/^ERROR.*limit for subscriptions/),
  ]);
  openwire.socket.close();
  amqp.cut();
  await pair.run(400);
  expect(heldBy(pair)).toBe(0);
});

test('subscriptions beyond the memory for messages are granted, and hold up neither commits nor batches', async () => {
  const pair = await AmqpPair.start({ amqp: { unfinishedSizeMax: BUDGET } });
  const granted: number[] = [];
  const reader = parser().on('packet', (packet) => {
    if (packet.cmd === 'suback') granted.push(...(packet.granted as number[]));
  });
  const socket = pair.serving.port.connect({
    data: (bytes) => void reader.parse(bytes),
    closed: () => undefined,
  });
  const subscriptions = Array.from({ length: 3_000 }, (_, n) => ({ topic: `device/${n}`, qos: 1 }) as const);
  socket.send(generate({ cmd: 'connect', clientId: 'gateway' }));
  socket.send(generate({ cmd: 'subscribe', messageId: 1, subscriptions }));
  const program = await StompClient.connect(pair);
  expect([granted.length, new Set(granted)]).toEqual([3_000, new Set([1])]);
  const send = (more = ''): string => frame(`SEND|destination:/queue/q${more}`, 'x');
  expect(
    await program.send(
      frame('BEGIN|transaction:t'),
      send('|transaction:t'),
      frame('COMMIT|transaction:t|receipt:r'),
    ),
  ).toEqual(['RECEIPT r']);
  const before = pair.server.broker.appliedSeq;
  await program.send(...Array.from({ length: 100 }, () => send()));
  expect([pair.lengthOf('q'), pair.server.broker.appliedSeq - before < 10]).toEqual([101, true]);
});

test('commits that wait for space leave the reserve to a transaction that makes space', async () => {
  const pair = await withFullQueue();
  const transact = async (queue: string): Promise<StompClient> => {
    const client = await StompClient.connect(pair);
    await client.send(
      frame('BEGIN|transaction:t'),
      frame(`SEND|transaction:t|destination:/queue/${queue}`, 'x'.repeat(50_000)),
      frame('COMMIT|transaction:t'),
    );
    return client;
  };
  for (let n = 0; n < 25; n += 1) await transact('small');
  expect(heldBy(pair)).toBeGreaterThan(0.6 * BUDGET);
  expect(heldBy(pair)).toBeLessThanOrEqual(0.75 * BUDGET);
  await transact('archive');
  expect(pair.lengthOf('archive')).toBe(1);
});
