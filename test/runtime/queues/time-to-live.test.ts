/** The setting `timeToLive`. Source: docs/reference/queues.md. */
import { expect, test } from 'vitest';
import { plainSubscription } from '../../../src/core/broker/index.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import { open } from '../../support/memory/broker-harness.ts';
import { admissionFor } from '../../support/memory/connection-harness.ts';
import * as v5 from '../v5.ts';
import { DestinationServer, submission } from './destination-harness.ts';

test.each([
  ['orders', 10_000],
  ['other', null],
  ['DLQ.orders', null],
  ['orders.dead', null],
])('a message that creates the queue %s has the time to live %s', async (name, expected) => {
  const server = await DestinationServer.start({
    queueSettings: { '*orders*': { timeToLive: 10_000 }, q: { deadLetterQueue: 'orders.dead' } },
  });
  server.handle('q');
  server.destinations.ensureQueue(name);
  const content = { ...submission(`$queue/${name}`, 'first', { amqp: {} }).content, arrivedAt: 0 };
  const admitted = () => admissionFor(server.context).admit(content, '', 0);
  expect([server.broker.queues.get(name), admitted()]).toMatchObject([null, { expiresAt: expected }]);
  server.commit();
  expect(admitted()).toMatchObject({ expiresAt: expected });
});

test('a message has none if a durable shared subscription of MQTT gets it too', async () => {
  const server = await DestinationServer.start({ queueSettings: { '*': { timeToLive: 10_000 } } });
  const timeToLive = () => server.broker.expiryOf(submission('alarm', 'fire').content, 0);
  server.commit({ type: 'defineQueue', origin: 'operator', ...plainQueue('archive', ['alarm']) });
  expect(timeToLive()).toBe(10_000);
  const subscriptions = [{ ...plainSubscription('alarm', 1), group: 'workers' }];
  server.commit(open('worker'), { type: 'subscribe', clientId: 'worker', subscriptions });
  expect(timeToLive()).toBeNull();
});

test.each([
  ['the queue', 5_000, undefined, 5_000],
  ['the server', 60_000, undefined, 10_000],
  ['the sender', 5_000, 7, 7_000],
  ['the server, if the sender wants more', 5_000, 30, 10_000],
])('an MQTT message has the time to live of %s', async (_, timeToLive, seconds, expected) => {
  const server = await DestinationServer.start({
    queueSettings: { q: { timeToLive } },
    mqtt: { messageExpiryMax: 10 },
  });
  server.handle('q');
  const properties = seconds === undefined ? {} : { messageExpiryInterval: seconds };
  v5.connected(server.serving, 'c').send(v5.publish('$queue/q', 'm', { messageId: 1, properties }));
  server.commit();
  const [{ message }] = server.broker.queues.get('q').queue.since(0);
  expect(message.expiresAt - message.arrivedAt).toBe(expected);
});
