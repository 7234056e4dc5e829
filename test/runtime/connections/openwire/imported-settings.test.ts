/** The settings with which a pair behaves like a configured ActiveMQ. Source: docs/clients/openwire.md. */
import { expect, test } from 'vitest';
import { virtualTopicsFrom } from '../../../../src/base/index.ts';
import { queuesFrom } from '../../../../src/runtime/queues/index.ts';
import { ACK } from '../../../../src/core/openwire/index.ts';
import { AmqpPair, inTransaction } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';

const virtualTopicOf = virtualTopicsFrom({
  'Events.>': { prefixes: ['Team.*.*.', 'Audit.'] },
  'price.*': { prefixes: [] },
});

test.each([
  ['Team.a.b.Events.x.>', 'Events.x.>'],
  ['Audit.Events', 'Events'],
  ['Consumer.a.price.*', 'price.*'],
  ['Consumer.a.price.>', undefined],
  ['Consumer.a.price.eur.net', undefined],
  ['Team.a.Events.x', undefined],
  ['Team.*.b.Events.x', undefined],
  ['Audit.>', undefined],
  ['Consumer.a.VirtualTopic.x', undefined],
])('the queue %s collects %s', (queue, topic) => {
  expect(virtualTopicOf(queue)).toBe(topic);
});

test('the queue of a virtual topic with its own prefix collects from its first use on', async () => {
  const pair = await AmqpPair.start({ virtualTopicOf });
  const client = await OpenWireClient.connect(pair);
  expect(await client.consume('Team.a.b.Events.x.>')).toBe('ok');
  for (const topic of ['Events.x.y', 'Events.z'])
    await client.request(client.message(`topic://${topic}`, 'a'));
  expect(client.messages).toMatchObject([{ originalDestination: { name: 'Events.x.y' } }]);
});

test.each([
  ['plain', [9, 9, 4, 0, 0]],
  ['ordered', [0, 9, 4, 0, 9]],
  ['DLQ.ordered', [0, 9, 4, 0, 9]],
])('the queue %s delivers the priorities %j, also after a takeover', async (queue, expected) => {
  const pair = await AmqpPair.start({
    queues: queuesFrom({ ordered: { from: [], prioritizedMessages: false } }),
  });
  const sender = await OpenWireClient.connect(pair);
  for (const [n, priority] of [0, 9, 4, 0, 9].entries())
    await sender.request(sender.message(queue, 'a', { priority, groupId: n < 2 ? 'g' : null }));
  const received = async (): Promise<unknown[]> => {
    const client = await OpenWireClient.connect(pair);
    await client.consume(queue);
    await pair.run(1_000);
    return client.messages.map(({ priority }) => priority);
  };
  expect(await received()).toEqual(expected);
  await pair.takeOver('crash');
  expect(await received()).toEqual(expected);
});

const pairWith = (settings: object, more = {}) =>
  AmqpPair.start({ queues: queuesFrom({ q: { from: [], ...settings }, ...more }) });

test('a message that its client gives up on is retried with backoff, also after a takeover, and others pass it', async () => {
  const pair = await pairWith({ rejectedRetries: 2, redeliveryDelay: 20_000 });
  await pair.fill('q', 'bad');
  const cause = { className: 'java.lang.Throwable', message: 'it threw', stack: [] };
  const giveUp = async (waitMs: number): Promise<unknown[]> => {
    const client = await OpenWireClient.connect(pair);
    await client.consume('q');
    await pair.run(waitMs);
    const { texts, messages } = client;
    if (messages.length > 0) await client.request(client.ack(messages, { ackType: ACK.poison, cause }));
    await client.request({ kind: 'RemoveInfo', id: client.consumerId, lastDelivered: -1 });
    return texts;
  };
  expect([await giveUp(0), await giveUp(10_000), await giveUp(10_000)]).toEqual([['bad'], [], ['bad*']]);
  await pair.takeOver('switchover');
  expect([await giveUp(20_000), await giveUp(20_000)]).toEqual([[], ['bad**']]);
  expect([pair.lengthOf('q'), pair.lengthOf('DLQ.q')]).toEqual([0, 1]);
});

test('the default time to live spares messages with their own, and copies that another queue needs', async () => {
  const pair = await pairWith(
    { timeToLive: 10_000, from: ['own', 'both'], whenExpired: 'deadLetter' },
    { other: { from: ['both'] } },
  );
  const client = await OpenWireClient.connect(pair);
  const timed = { timestamp: 1, expiration: 3_600_001 };
  for (const [to, fields] of [['q'], ['topic://own'], ['topic://both'], ['q', timed]] as const)
    await client.request(client.message(to, to, fields));
  await pair.run(5_000);
  expect(pair.lengthOf('q')).toBe(4);
  await pair.run(60_000);
  expect(['q', 'DLQ.q', 'other'].map((name) => pair.lengthOf(name))).toEqual([2, 2, 1]);
});

test('an AMQP consumer gets the highest prefetch, apart from what its transaction has', async () => {
  const pair = await pairWith({ prefetchMax: 2 });
  await pair.fill('q', 'a', 'b', 'c', 'd', 'e');
  const client = await pair.connect();
  const transaction = await client.declare();
  const handle = await client.receiver('q');
  client.flow(handle, 100);
  await client.answers();
  expect(client.bodies).toEqual(['a', 'b']);
  client.dispose(0);
  client.dispose(1, inTransaction(transaction));
  await client.answers();
  expect(client.bodies).toEqual(['a', 'b', 'c', 'd']);
  client.flow(handle, 100, true);
  await client.answers();
  expect(client.last('flow')).toMatchObject({ credit: 0 });
});
