/** Consumers of OpenWire, whose client redelivers by itself. Source: docs/clients/openwire.md. */
import { expect, test } from 'vitest';
import { ACK } from '../../../../src/core/openwire/index.ts';
import { AmqpPair, textMessage } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';
import { addSmallQueue, deadLetterReasons, stallOf } from '../jms/small-queue.ts';

async function consuming(...texts: string[]) {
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
