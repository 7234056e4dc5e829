/**
 * Non-persistent messages that go to a waiting consumer without a commit. Source: docs/reference/queues.md, "Direct delivery".
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { ACK } from '../../../../src/core/openwire/index.ts';
import { splitAddress } from '../../../../src/core/translation/index.ts';
import { queuesFrom } from '../../../../src/runtime/queues/index.ts';
import { CURRENT_RELEASE, PREVIOUS_RELEASE } from '../../../../src/verify/simulator/pair/sim-release.ts';
import { AmqpPair, textMessage } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';

/** Shorter than the time after which an unacknowledged message is stored. */
const MOMENT_MS = 40;

async function waitingConsumer(directDelivery = true, secondary = CURRENT_RELEASE) {
  const pair = await AmqpPair.start({
    queues: queuesFrom({ q: { from: [], directDelivery } }),
    releases: { primary: CURRENT_RELEASE, secondary },
  });
  const [sender, consumer] = [await OpenWireClient.connect(pair), await OpenWireClient.connect(pair)];
  await consumer.consume('q');
  const send = (text: string, fields: object = {}): void =>
    sender.write(sender.message('q', text, { isPersistent: false, ...fields }));
  const storedSoFar = (): number => pair.server.broker.queues.get('q')?.queue.next ?? -1;
  const readAll = async (queue = 'q'): Promise<OpenWireClient> => {
    const reader = await OpenWireClient.connect(pair);
    await reader.consume(queue);
    return reader;
  };
  return { pair, sender, consumer, send, storedSoFar, readAll };
}

test('a message that is acknowledged at once is never stored', async () => {
  const { pair, consumer, send, storedSoFar } = await waitingConsumer();
  for (const text of ['a', 'b', 'c']) {
    send(text);
    await pair.run(MOMENT_MS);
    consumer.write(consumer.ack(consumer.messages.slice(-1)));
  }
  await pair.run(1_000);
  expect([consumer.texts, storedSoFar()]).toEqual([['a', 'b', 'c'], 0]);
});

test.each([
  ['the setting is off', false, {}],
  ['it is persistent', true, { isPersistent: true }],
  ['its sender waits', true, { responseRequired: true }],
  ['it has a group', true, { groupId: 'g' }],
])('a message is stored first if %s', async (_, directDelivery, fields) => {
  const { pair, consumer, send, storedSoFar } = await waitingConsumer(directDelivery);
  send('a', fields);
  while (consumer.messages.length === 0) await pair.run(1);
  expect(storedSoFar()).toBe(1);
});

test.each([
  [true, 0],
  [false, 1],
])('an AMQP message that is settled: %s is stored %i times', async (isSettled, stored) => {
  const { pair, consumer, storedSoFar } = await waitingConsumer();
  const client = await pair.connect();
  client.send(await client.sender('q'), textMessage('a', { durable: false }), { isSettled });
  while (consumer.messages.length === 0) await pair.run(1);
  expect(storedSoFar()).toBe(stored);
});

test('a burst keeps its order if its consumer leaves', async () => {
  const { pair, consumer, send, readAll } = await waitingConsumer();
  const texts = ['a', 'b', 'c', 'd', 'e'];
  for (const text of texts) send(text);
  await pair.run(MOMENT_MS);
  consumer.socket.close();
  expect((await readAll()).texts.map((text) => text[0])).toEqual(texts);
});

test('whenever its consumer acknowledges, rejects or is lost, the message ends as a stored one does', async () => {
  for (const outcome of ['acknowledged', 'rejected', 'lost'])
    for (let waitMs = 92; waitMs < 116; waitMs += 3) {
      const { pair, consumer, send, readAll } = await waitingConsumer();
      send('a');
      while (consumer.messages.length === 0) await pair.run(1);
      await pair.run(waitMs === 92 ? 0 : waitMs);
      if (outcome === 'lost') consumer.socket.close();
      else
        consumer.write(
          consumer.ack(consumer.messages, outcome === 'rejected' ? { ackType: ACK.poison } : {}),
        );
      await pair.run(1_000);
      await pair.takeOver('crash');
      const again = (await readAll()).messages.map(({ redeliveryCounter }) => redeliveryCounter);
      expect([again, pair.lengthOf('DLQ.q') ?? 0], `${outcome} after ${waitMs} ms`).toEqual([
        outcome === 'lost' ? [1] : [],
        outcome === 'rejected' ? 1 : 0,
      ]);
    }
});

test.each([
  ['switchover', 0, ['a*']],
  ['crash', 200, ['a*']],
  ['crash', 0, []],
] as const)('after a %s %i ms later, the queue has %j', async (how, waitMs, texts) => {
  const { pair, consumer, send, readAll } = await waitingConsumer();
  send('a');
  while (consumer.messages.length === 0) await pair.run(1);
  await pair.run(waitMs);
  await pair.takeOver(how);
  const reader = await readAll();
  expect(reader.texts).toEqual(texts);
});

test.each(['reconnection', 'switchover', 'crash'] as const)(
  'after a %s, the repeats of finished messages are dropped, and no other message',
  async (how) => {
    const { pair, sender, consumer, storedSoFar, readAll } = await waitingConsumer();
    const [a, b, lost] = ['a', 'b', 'lost'].map((text) => sender.message('q', text, { isPersistent: false }));
    sender.write(a, b);
    await pair.run(MOMENT_MS);
    consumer.write(consumer.ack(consumer.messages));
    await pair.run(MOMENT_MS);
    expect([consumer.texts, storedSoFar()]).toEqual([['a', 'b'], 0]);
    for (const client of [sender, consumer]) client.socket.close();
    if (how !== 'reconnection') await pair.takeOver(how);
    const reader = await readAll();
    (await OpenWireClient.connect(pair, { isReconnect: true }, sender.id)).write(a, b, lost);
    await pair.run(400);
    expect(reader.texts).toEqual(['lost']);
  },
);

test.each([
  ['switchover', 0, 'a*'],
  ['crash', 200, 'a*'],
  ['crash', MOMENT_MS, 'a'],
] as const)(
  'after a %s %i ms later, a repeated message that is not finished arrives once',
  async (how, waitMs, text) => {
    const { pair, sender, consumer, readAll } = await waitingConsumer();
    const a = sender.message('q', 'a', { isPersistent: false });
    sender.write(a);
    while (consumer.messages.length === 0) await pair.run(1);
    await pair.run(waitMs);
    await pair.takeOver(how);
    const reader = await readAll();
    const again = await OpenWireClient.connect(pair, { isReconnect: true }, sender.id);
    if (reader.messages.length > 0) await reader.request(reader.ack(reader.messages));
    again.write(a);
    await pair.run(400);
    expect(reader.texts).toEqual([text]);
  },
);

test.each([true, false])(
  'a repeat is dropped while its ID is not committed (acknowledged: %s)',
  async (isAcknowledged) => {
    const { pair, sender, consumer } = await waitingConsumer();
    const a = sender.message('q', 'a', { isPersistent: false });
    sender.write(a);
    while (consumer.messages.length === 0) await pair.run(1);
    const again = new OpenWireClient(pair, sender.id);
    const connectionId = { kind: 'ConnectionId', connection: sender.id } as const;
    const login = again.ask({
      kind: 'ConnectionInfo',
      connectionId,
      isFaultTolerant: true,
      isReconnect: true,
    });
    while (login() !== 'ok') await pair.run(1);
    if (isAcknowledged) consumer.write(consumer.ack(consumer.messages));
    await pair.run(2);
    again.write(a);
    await pair.run(400);
    expect(consumer.texts).toEqual(['a']);
  },
);

test('a repeat is dropped while the earlier connection is still storing its message', async () => {
  for (let waitMs = 0; waitMs < 8; waitMs += 1) {
    const { pair, sender, consumer } = await waitingConsumer();
    const a = sender.message('q', 'a', { isPersistent: false });
    const again = new OpenWireClient(pair, sender.id);
    await pair.run(MOMENT_MS);
    const connectionId = { kind: 'ConnectionId', connection: sender.id } as const;
    again.write({ kind: 'ConnectionInfo', connectionId, isFaultTolerant: true, isReconnect: true }, a);
    await pair.run(waitMs);
    sender.write(sender.message('other', 'before'), a);
    await pair.run(400);
    expect(consumer.texts, `after ${waitMs} ms`).toEqual(['a']);
  }
});

test('a client without failover causes no entry', async () => {
  const { pair, consumer } = await waitingConsumer();
  const sender = await OpenWireClient.connect(pair, { isFaultTolerant: false });
  await pair.run(5_000);
  const { appliedSeq } = pair.server.broker;
  sender.write(sender.message('q', 'a', { isPersistent: false }));
  await pair.run(MOMENT_MS);
  consumer.write(consumer.ack(consumer.messages));
  await pair.run(MOMENT_MS);
  expect([consumer.texts, pair.server.broker.appliedSeq]).toEqual([['a'], appliedSeq]);
});

test.each([
  [true, 1],
  [false, 0],
])(
  'beside the last release, the message of a client with failover: %s is stored %i times',
  async (isFaultTolerant, stored) => {
    const { pair, consumer, storedSoFar } = await waitingConsumer(true, PREVIOUS_RELEASE);
    const sender = await OpenWireClient.connect(pair, { isFaultTolerant });
    sender.write(sender.message('q', 'a', { isPersistent: false }));
    while (consumer.messages.length === 0) await pair.run(1);
    expect(storedSoFar()).toBe(stored);
  },
);

test('a browser sees a message that a consumer has just got', async () => {
  const { pair, sender, consumer, send } = await waitingConsumer();
  send('a');
  while (consumer.messages.length === 0) await pair.run(1);
  await sender.consume('q', { isBrowser: true });
  expect(sender.texts).toEqual(['a']);
});

test('the queue keeps moving if a browser and the acknowledgement arrive in one read', async () => {
  const { pair, consumer, send } = await waitingConsumer();
  send('a');
  while (consumer.messages.length === 0) await pair.run(1);
  const consumerId = { ...consumer.consumerId, value: 2 };
  consumer.write(
    { kind: 'ConsumerInfo', consumerId, destination: splitAddress('q'), prefetch: 1_000, isBrowser: true },
    consumer.ack(consumer.messages),
  );
  await pair.run(MOMENT_MS);
  consumer.write({ kind: 'RemoveInfo', id: consumerId });
  send('b', { isPersistent: true });
  await pair.run(1_000);
  expect(consumer.texts).toEqual(['a', 'b']);
});
