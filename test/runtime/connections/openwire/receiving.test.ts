/**
 * Consumers of OpenWire, whose client redelivers by itself. Source: docs/clients/openwire.md.
 *
 * @module-tag slow
 */
import { describe, expect, test } from 'vitest';
import { decodeEntries } from '../../../../src/core/openwire/primitives.ts';
import { plainQueue, queuesFrom } from '../../../../src/runtime/queues/stored-settings.ts';
import { ACK } from '../../../../src/core/openwire/index.ts';
import { AmqpPair, textMessage, type MessageFields } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';
import { addSmallQueue, deadLetterReasons, stallOf } from '../jms/small-queue.ts';

async function consuming(...texts: (string | MessageFields)[]) {
  const pair = await AmqpPair.start();
  await pair.fill('q', ...texts);
  const client = await OpenWireClient.connect(pair);
  await client.consume('q');
  return { pair, client };
}

async function rest(pair: AmqpPair, id?: string): Promise<OpenWireClient> {
  const client = await OpenWireClient.connect(pair, { isReconnect: id !== undefined }, id);
  await client.consume('q');
  return client;
}

const urgent = (text: string): MessageFields => textMessage(text, { priority: 9 });

/** Returns the messages with these texts, in this order. */
const pick = ({ messages, texts }: OpenWireClient, ...wanted: string[]) =>
  wanted.flatMap((text) => messages[texts.findIndex((one) => one.startsWith(text))] ?? []);

const close = (client: OpenWireClient, lastSeen: string): Promise<string> =>
  client.request({
    kind: 'RemoveInfo',
    id: client.consumerId,
    lastDelivered: pick(client, lastSeen)[0]?.messageId?.brokerSequence ?? -1,
  });

test('a rollback and a refused commit leave the message with its consumer', async () => {
  const { pair, client } = await consuming('a');
  await addSmallQueue(pair, 1);
  const [first, second, third] = [client.begin(), client.begin(), client.begin()];
  client.write(client.ack(client.messages, first), first.rollback, client.ack(client.messages, second));
  client.write(client.message('small', '1', second), client.message('small', '2', second));
  expect(await client.request(second.commit)).toMatch(/RolledBack.*full/);
  client.write(client.ack(client.messages, third));
  expect([await client.request(third.commit), client.texts, pair.lengthOf('q')]).toEqual(['ok', ['a'], 0]);
});

test('a consumer that closes fails what its program has seen, and returns the rest unmarked', async () => {
  const { pair, client } = await consuming('a', 'b', 'c');
  await client.request({
    kind: 'RemoveInfo',
    id: client.consumerId,
    lastDelivered: client.messages[1]?.messageId?.brokerSequence ?? 0,
  });
  const next = await rest(pair);
  expect([next.texts, next.dispatches.map(({ redeliveryCounter }) => redeliveryCounter)]).toEqual([
    ['a*', 'b*', 'c'],
    [1, 1, 0],
  ]);
});

test('a takeover marks a message, and tells the client not to give up on it unseen', async () => {
  const { pair, client } = await consuming('a');
  await pair.takeOver('crash');
  const [dispatch] = (await rest(pair, client.id)).dispatches;
  expect(dispatch?.redeliveryCounter).toBe(1);
  expect(dispatch?.message?.properties?.toString()).toContain('redeliveryDelay');
});

test('a marked message that consumers only prefetch counts as redelivered once', async () => {
  const { pair } = await consuming('a', 'b', 'c');
  await pair.takeOver('crash');
  for (const seen of ['none', 'none', 'a', 'none']) await close(await rest(pair), seen);
  expect(pair.server.broker.queue('q')?.dispatcher.counters.redelivered).toBe(3 + 1);
});

test('poison makes a dead letter with its cause, and a repeat is counted apart', async () => {
  const { pair, client } = await consuming('a', 'b');
  const causes = [
    'Delivery[7] exceeds redelivery policy limit:RedeliveryPolicy {a = 1}, cause:java.sql.SQLException',
    'Suppressing duplicate delivery on connection',
  ];
  for (const [n, message] of causes.entries())
    await client.request(
      client.ack(client.messages.slice(n, n + 1), {
        ackType: ACK.poison,
        cause: { className: null, message },
      }),
    );
  expect(deadLetterReasons(pair, 'q')).toEqual([
    expect.stringContaining('limit, cause:java.sql'),
    'its consumer had already received it',
  ]);
  expect(pair.server.connections.stats().repeats).toBe(1);
});

test('a range from before a failover never takes a message that now lies within it', async () => {
  const { pair, client } = await consuming('a', 'b', 'c', 'd', 'e');
  const had = client.messages.filter((_, n) => n % 2 === 0);
  await pair.takeOver('crash');
  const again = await rest(pair, client.id);
  const transaction = again.begin();
  again.write(again.ack(had, transaction));
  expect([await again.request(transaction.commit), again.isEnded]).toEqual(['no answer', true]);
  const third = await rest(pair, client.id);
  await third.request(third.ack(had));
  expect((await rest(pair, client.id)).texts).toEqual(['b*', 'c*', 'd*']);
});

test('a replayed transaction is refused if its acknowledgement may have been lost', async () => {
  const { pair, client } = await consuming('a');
  const again = await rest(pair, client.id);
  const transaction = again.begin();
  again.write(again.message('out', 'A', transaction));
  expect([await again.request(transaction.commit), pair.lengthOf('out'), client.isEnded]).toEqual([
    expect.stringContaining('RolledBack'),
    0,
    true,
  ]);
});

test('a pull that has timed out takes no later message', async () => {
  const pair = await AmqpPair.start();
  const client = await OpenWireClient.connect(pair);
  await client.consume('q', { prefetch: 0 });
  await client.request({ kind: 'MessagePull', consumerId: client.consumerId, timeout: 100 });
  await pair.fill('q', 'a', 'b', 'c', 'd');
  expect(client.dispatches).toMatchObject([{ message: null }]);
  await client.request({ kind: 'MessagePull', consumerId: client.consumerId, timeout: -1 });
  expect(client.texts).toEqual(['a']);
  await client.request({ kind: 'ConsumerControl', consumerId: client.consumerId, prefetch: 3 });
  expect(client.texts).toEqual(['a', 'b', 'c']);
});

test('a pull goes on if the client rejects its message as a repeat', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'a', 'b', 'c');
  const client = await OpenWireClient.connect(pair);
  await client.consume('q', { prefetch: 0 });
  await client.request({ kind: 'MessagePull', consumerId: client.consumerId, timeout: 0 });
  const cause = { className: null, message: 'Suppressing duplicate delivery on connection' };
  await client.request(client.ack(client.messages, { ackType: ACK.poison, cause }));
  expect(client.texts).toEqual(['a', 'b']);
});

test('an exclusive consumer gets everything, also the message groups of an AMQP consumer, and is named if it hangs', async () => {
  const pair = await AmqpPair.start();
  const grouped = (text: string) => textMessage(text, { group_id: 'g' });
  const other = await pair.connect();
  await other.consume('q');
  await pair.fill('q', grouped('a'));
  const [first, second] = [await OpenWireClient.connect(pair), await OpenWireClient.connect(pair)];
  for (const client of [first, second]) await client.consume('q', { isExclusive: true });
  other.dispose(0);
  await pair.fill('q', grouped('b'), 'c');
  await pair.run(11_000);
  expect([other.bodies, first.texts, second.texts, stallOf(pair, 'q')?.cause]).toEqual([
    ['a'],
    ['b', 'c'],
    [],
    'exclusive',
  ]);
  for (const client of [first, second])
    await client.request({ kind: 'RemoveInfo', id: client.consumerId, lastDelivered: -1 });
  expect([second.texts, other.bodies]).toEqual([
    ['b', 'c'],
    ['a', 'b', 'c'],
  ]);
});

test('a switchover waits for the acknowledgements of a consumer that is working', async () => {
  const { pair, client } = await consuming('a', 'b', 'c', 'd');
  client.messages.forEach((message, n) =>
    pair.clock.after(60 * (n + 1), () => client.write(client.ack([message]))),
  );
  await pair.takeOver('switchover');
  expect(pair.lengthOf('q')).toBe(0);
});

test('a message keeps its whole ID after a requeue and on the other server, which .NET and C++ compare', async () => {
  const { pair, client } = await consuming('a', 'b');
  const idsOf = ({ messages }: OpenWireClient) => messages.map(({ messageId }) => messageId);
  await close(client, 'a');
  const second = await rest(pair);
  await pair.takeOver('crash');
  const third = await rest(pair, second.id);
  expect([idsOf(second), idsOf(third)]).toEqual([idsOf(client), idsOf(client)]);
  expect(new Set(idsOf(client).map((id) => id?.brokerSequence)).size).toBe(2);
  // Their open transaction goes on with the IDs that it had.
  const transaction = third.begin();
  third.write(third.ack(second.messages, transaction));
  expect([await third.request(transaction.commit), pair.lengthOf('q')]).toEqual(['ok', 0]);
});

test('a range is one of deliveries, even if priorities give them another order than their IDs', async () => {
  const { pair, client } = await consuming(urgent('a'), 'b', 'c', urgent('d'), 'e');
  expect(client.texts).toEqual(['a', 'd', 'b', 'c', 'e']);
  await client.request(client.ack(pick(client, 'a', 'd', 'b')));
  await close(client, 'c');
  expect((await rest(pair)).texts).toEqual(['c*', 'e']);
});

test('so it is after a requeue, and for what a closing consumer has seen', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'a', 'b', 'c', 'd');
  const first = await OpenWireClient.connect(pair);
  await first.consume('q', { prefetch: 2 });
  const second = await rest(pair);
  await close(first, 'none');
  expect(second.texts).toEqual(['c', 'd', 'a', 'b']);
  await close(second, 'a');
  const third = await rest(pair);
  expect(third.texts).toEqual(['a*', 'b', 'c*', 'd*']);
});

test.each([
  ['takes no message that it has passed over', ['b', 'a', 'd'], ['c*']],
  ['may acknowledge all in its own order', ['b', 'a', 'd', 'c'], []],
])('a client that sorts by priority %s', async (_, seen, left) => {
  const { pair, client } = await consuming();
  await pair.fill('q', textMessage('a', { priority: 5 }));
  for (const [text, priority] of [
    ['b', 9],
    ['c', 1],
    ['d', 4],
  ] as const)
    await pair.fill('q', textMessage(text, { priority }));
  await client.request(client.ack(pick(client, ...seen)));
  await close(client, 'none');
  expect((await rest(pair)).texts).toEqual(left);
});

test('a range from before a failover takes no new message, even if its number of messages fits', async () => {
  const { pair, client } = await consuming(urgent('a'), 'b', 'c');
  await pair.takeOver('crash');
  const other = await OpenWireClient.connect(pair);
  await other.consume('q', { selector: 'JMSPriority = 4', prefetch: 1 });
  await pair.fill('q', urgent('new'));
  const again = await rest(pair, client.id);
  expect(again.texts).toEqual(['a*', 'new', 'c*']);
  await again.request(again.ack(client.messages));
  await close(again, 'c');
  expect((await rest(pair)).texts).toEqual(['new*']);
});

test('by default, a program with a consumer for each attempt gets its seventh after 30 s, and keeps its order', async () => {
  const pair = await AmqpPair.start({ queues: queuesFrom({ q: { from: [] } }) });
  await pair.fill('q', 'a', 'b');
  const client = await OpenWireClient.connect(pair);
  const { consumerId, destination } = { ...client.message('q', ''), consumerId: client.consumerId };
  const times: number[] = [];
  for (let failures = 0; failures < 7; failures += 1) {
    client.commands.length = 0;
    client.write({ kind: 'ConsumerInfo', consumerId, destination, prefetch: 1 });
    await pair.until(() => client.messages.length > 0, 20_000);
    expect(client.texts).toEqual([`a${'*'.repeat(failures)}`]);
    times.push(pair.clock.now());
    client.write({
      kind: 'RemoveInfo',
      id: consumerId,
      lastDelivered: client.messages[0].messageId.brokerSequence,
    });
  }
  expect(times.map((at) => Math.floor((at - times[0]) / 1_000))).toEqual([0, 0, 1, 3, 7, 15, 31]);
});

test.each([
  [5_000, 2],
  [600_000, 1],
])('others pass a message that waits for %i ms if the queue has %i consumers', async (delayMs, consumers) => {
  const pair = await AmqpPair.start();
  const redelivery = { immediate: 0, delayMs, multiplier: 1, delayMaxMs: delayMs };
  await pair.commit({ type: 'defineQueue', origin: 'operator', ...plainQueue('q'), terms: { redelivery } });
  await pair.fill('q', 'a', 'b');
  await close(await rest(pair), 'a');
  const clients = [await rest(pair), ...(consumers > 1 ? [await rest(pair)] : [])];
  expect(clients.flatMap(({ texts }) => texts)).toEqual(['b']);
});

test('a dead letter has the whole cause and its origin on the other server too, and a bridged one keeps its origin', async () => {
  const { pair, client } = await consuming('a');
  const message = `Delivery[7] exceeds redelivery policy limit:RedeliveryPolicy {a = 1}, cause:${'x'.repeat(300)}.`;
  const cause = { className: 'java.lang.Throwable', message };
  await client.request(client.ack(client.messages, { ackType: ACK.poison, cause }));
  await client.request(client.message('DLQ.q', 'b', { originalDestination: { kind: 'topic', name: 'a.b' } }));
  await pair.takeOver('crash');
  const reader = await OpenWireClient.connect(pair);
  await reader.consume('DLQ.q');
  expect(reader.messages.map(({ originalDestination }) => originalDestination?.name)).toEqual(['q', 'a.b']);
  expect(decodeEntries(reader.messages[0]?.properties ?? null).get('dlqDeliveryFailureCause')).toBe(
    `java.lang.Throwable: ${message}`,
  );
});

test('two dead letters with one message ID have that ID as text, and differ in the fields by which clients find repeats', async () => {
  const pair = await AmqpPair.start();
  const client = await OpenWireClient.connect(pair);
  const message = client.message('q', 'a');
  const terms = { deadLetterQueue: 'dead' };
  await pair.commit(
    ...['q', 'r'].map(
      (name) => ({ type: 'defineQueue', origin: 'operator', ...plainQueue(name), terms }) as const,
    ),
  );
  await client.request({ ...message, destination: { kind: 'queue', name: 'q,r' } });
  for (const name of ['q', 'r'])
    await pair.commit({ type: 'fail', name, numbers: [0], why: 'it threw', isFinal: true, at: 5 });
  await client.consume('dead');
  const [one, other] = client.messages.map(({ messageId }) => messageId);
  expect([one.producerId, one.sequence]).not.toEqual([other.producerId, other.sequence]);
  const { producerId, sequence } = message.messageId;
  const text = [producerId.connection, producerId.session, producerId.value, sequence].join(':');
  expect([one.textView, other.textView]).toEqual([text, text]);
});

test('a transaction that has only received does not time out, even if it acknowledges at once', async () => {
  const pair = await AmqpPair.start({ amqp: { transactionTimeout: 2_000 } });
  await pair.fill('q', 'a');
  const client = await rest(pair);
  const [receiving, sending] = [client.begin(), client.begin()];
  client.write(
    client.ack(client.messages, { ...receiving, ackType: ACK.individual }),
    client.message('out', 'b', sending),
  );
  await pair.run(10_000);
  expect([await client.request(receiving.commit), await client.request(sending.commit)]).toEqual([
    'ok',
    expect.stringContaining('transactionTimeout'),
  ]);
});

test('a consumer is told of the first message of each group, and with noLocal gets none of its own from a queue', async () => {
  const { pair, client } = await consuming(...['g', 'g', 'h'].map((id) => textMessage(id, { group_id: id })));
  expect(client.messages.map(({ isFirstOfGroup }) => isFirstOfGroup)).toEqual([true, false, true]);
  const other = await OpenWireClient.connect(pair);
  await other.consume('shared', { isNoLocal: true, selector: 'JMSPriority = 1 OR JMSPriority = 4' });
  for (const one of [other, client]) await one.request(one.message('shared', one.id));
  expect(other.texts).toEqual([client.id]);
});

test.each([
  ['comes again, until a commit shows that no rollback is to come', true, []],
  [
    'is a dead letter once the consumer turns out not to be transacted',
    false,
    ['its consumer had already received it'],
  ],
])('a message that C++ rejects as a repeat %s', async (_, isTransacted, reasons) => {
  const { pair, client } = await consuming('a', 'b');
  await pair.takeOver('crash');
  const again = await rest(pair, client.id);
  const cause = {
    className: 'javax.jms.JMSException',
    message: 'Suppressing duplicate delivery on connection',
  };
  const reject = async (): Promise<void> => {
    await again.request(again.ack(pick(again, 'a'), { ackType: ACK.poison, cause }));
    await pair.run(2_000);
  };
  await reject();
  expect([again.texts, deadLetterReasons(pair, 'q')]).toEqual([['a*', 'b*', 'a*'], []]);
  const transaction = isTransacted ? again.begin() : null;
  await again.request(again.ack(pick(again, 'b'), transaction ?? {}));
  await reject();
  expect([again.texts.length, deadLetterReasons(pair, 'q')]).toEqual([isTransacted ? 4 : 3, reasons]);
  if (transaction === null) return;
  await again.request(transaction.commit);
  await reject();
  expect(deadLetterReasons(pair, 'q')).toHaveLength(1);
});

test('a consumer does not starve if its client reports too few deliveries after a failure', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'a', 'b', 'c', 'd');
  const client = await OpenWireClient.connect(pair);
  await client.consume('q', { prefetch: 1 });
  const report = (text: string, ackType: number) =>
    client.request(client.ack(pick(client, text), { ackType }));
  await report('a', ACK.delivered);
  await report('a', ACK.poison);
  expect(client.texts).toEqual(['a', 'b', 'c']);
  await report('c', ACK.delivered);
  expect(client.texts).toEqual(['a', 'b', 'c', 'd']);
});

test.each([
  ['as delivered', { ackType: ACK.delivered, first: null }],
  ['by itself', { ackType: ACK.individual, transactionId: { kind: 'LocalTransactionId', value: 3 } }],
] as const)(
  'a pull goes on if its open transaction has had the message, and acknowledges it %s',
  async (_, fields) => {
    const { pair, client } = await consuming('a', 'b');
    const again = await OpenWireClient.connect(pair, { isReconnect: true }, client.id);
    await again.consume('q', { prefetch: 0 });
    expect(again.begin().transactionId.value).toBe(3);
    await again.request({ kind: 'MessagePull', consumerId: again.consumerId, timeout: 100 });
    await pair.until(() => again.messages.length > 0, 1_000);
    await again.request(again.ack(again.messages, fields));
    expect(again.texts).toEqual(['a*', 'b*']);
  },
);

test('the client may give up on a message unseen only if a consumer has failed on it, not after a lost connection', async () => {
  const { pair, client } = await consuming('a');
  const isProtected = ({ messages }: OpenWireClient) =>
    decodeEntries(messages[0]?.properties ?? null).has('redeliveryDelay');
  client.socket.close();
  const second = await rest(pair);
  await close(second, 'a');
  const third = await rest(pair);
  expect([second.texts, isProtected(second), third.texts, isProtected(third)]).toEqual([
    ['a*'],
    true,
    ['a**'],
    false,
  ]);
});

describe('after a consumer has taken a single message', () => {
  async function withBacklog() {
    const pair = await AmqpPair.start();
    await pair.fill('q', ...Array.from({ length: 300 }, () => 'm'));
    /** Returns how many messages a new consumer is sent during its work. It acknowledges `taken` before or after that. */
    return async (workMs: number, taken = 1, when: 'before' | 'after' = 'after'): Promise<number> => {
      const client = await OpenWireClient.connect(pair);
      const { consumerId, destination } = { ...client.message('q', ''), consumerId: client.consumerId };
      client.write({ kind: 'ConsumerInfo', consumerId, destination, prefetch: 250 });
      await pair.until(() => client.messages.length >= taken, 5_000);
      const ack = client.ack(client.messages.slice(0, taken));
      if (when === 'before') client.write(ack);
      await pair.run(workMs);
      client.write(...(when === 'after' ? [ack] : []), {
        kind: 'RemoveInfo',
        id: consumerId,
        lastDelivered: -1,
      });
      return client.messages.length;
    };
  }

  test.each([150, 120_000])(
    'the next ones are not sent the backlog during their work of %i ms',
    async (ms) => {
      const consume = await withBacklog();
      await consume(ms);
      await consume(ms);
      expect([await consume(ms), await consume(ms)]).toEqual([8, 8]);
    },
  );

  test('the next one gets its whole prefetch when it has taken two, and so does the one after it', async () => {
    const consume = await withBacklog();
    await consume(500);
    expect([await consume(100, 2, 'before'), await consume(100)]).toEqual([252, 250]);
  });

  test('the prefetch of the next one grows without acknowledgements, even if the first was open for long', async () => {
    const consume = await withBacklog();
    await consume(120_000);
    expect(await consume(7_000)).toBe(250);
  });
});

test('listeners that were idle after their only message do not hold up a consumer of batches', async () => {
  const pair = await AmqpPair.start();
  for (const text of ['first', 'second']) {
    await pair.fill('q', text);
    const listener = await OpenWireClient.connect(pair);
    await listener.consume('q', { prefetch: 250 });
    await pair.until(() => listener.messages.length === 1, 5_000);
    listener.write(listener.ack(listener.messages));
    await pair.run(20_000);
    listener.write({ kind: 'RemoveInfo', id: listener.consumerId, lastDelivered: -1 });
  }
  await pair.fill('q', ...Array.from({ length: 200 }, () => 'm'));
  const batch = await OpenWireClient.connect(pair);
  await batch.consume('q', { prefetch: 250 });
  await pair.run(1_000);
  expect(batch.messages.length).toBe(200);
});
