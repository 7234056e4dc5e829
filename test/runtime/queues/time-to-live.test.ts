/** The setting `timeToLive`. Source: docs/reference/queues.md. */
import { expect, test } from 'vitest';
import { admissionFor } from '../../support/memory/connection-harness.ts';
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
