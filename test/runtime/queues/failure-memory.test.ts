/** The failed messages of all queues together follow the pair's memory. Source: docs/reference/limits.md. */
import { expect, test } from 'vitest';
import { PAGING } from '../../../src/core/broker/index.ts';
import { publish } from '../../support/memory/broker-harness.ts';
import { DestinationServer, numbered, type Receiver } from './destination-harness.ts';

const [BYTES, DELAY_MS, CREDIT] = [2_000_000, 60_000, 50];

const start = (redeliveryImmediate = 0): Promise<DestinationServer> =>
  DestinationServer.start({
    paging: PAGING,
    stateBytes: BYTES,
    queueSettings: { '*': { redeliveryImmediate, redeliveryDelay: DELAY_MS, redeliveryDelayMax: DELAY_MS } },
  });

/** Fails messages until the queue hands out no more. */
function failing(server: DestinationServer, name: string, count: number): Receiver {
  server.send(name, numbered(count));
  const reader = server.receiver(name, { credit: CREDIT });
  for (server.commit(); reader.received.length > 0; server.commit()) {
    for (const { unacked } of reader.take()) reader.consumer.fail(unacked, 'it threw');
    server.commit();
    reader.flow(CREDIT);
  }
  return reader;
}

const failedIn = ({ broker }: DestinationServer, name: string): number =>
  broker.queue(name).record.failures.size;

test('queues stop when failures take a part of the memory, but not one with only a few', async () => {
  const server = await start();
  const names = numbered(4, 'q');
  for (const name of names) failing(server, name, 2_000);
  expect(names.map((name) => failedIn(server, name))).toEqual([1_700, 500, CREDIT, CREDIT]);
  expect(server.broker.queue('q0').dispatcher.limitReached).toEqual({ name: 'memory', count: 1_700 });
  const few = failing(server, 'few', 9);
  server.send('few', ['next']);
  expect(few.texts()).toEqual(['next']);
  await server.failOver();
  const reader = server.receiver('q0', { credit: 2_000 });
  await server.run(DELAY_MS / 2);
  expect(reader.received).toEqual([]);
  await server.run(DELAY_MS);
  expect(reader.received).toHaveLength(2_000);
});

test('a queue that a full state has stopped resumes when there is space', async () => {
  const server = await start();
  server.send('q', []);
  server.commit(publish('large', 'x'.repeat(BYTES), { isRetained: true }));
  const reader = failing(server, 'q', 2 * CREDIT);
  expect(failedIn(server, 'q')).toBe(CREDIT);
  server.commit(publish('large', '', { isRetained: true }));
  expect(reader.received).toHaveLength(CREDIT);
});

test('consumers that fail a large prefetch and leave add only a few counts to each further queue', async () => {
  const server = await start(5);
  const names = numbered(3, 'q');
  for (const name of names) {
    server.send(name, numbered(2_500));
    const reader = server.receiver(name, { credit: 2_500 });
    server.commit();
    for (const { unacked } of reader.take()) reader.consumer.fail(unacked, 'it threw');
    reader.close();
  }
  expect(names.map((name) => failedIn(server, name))).toEqual([2_500, 12, 12]);
});

test('a message that keeps failing in front of those with a count gets one too', async () => {
  const server = await start(5);
  server.send('q', numbered(11));
  server.commit(publish('large', 'x'.repeat(BYTES), { isRetained: true }));
  const reader = server.receiver('q', { credit: 11 });
  server.commit();
  for (const { unacked } of reader.take().reverse()) reader.consumer.fail(unacked, 'it threw');
  server.commit();
  expect(failedIn(server, 'q')).toBe(10);
  for (let n = 0; n < 1_000; n += 1) {
    reader.flow(1);
    reader.consumer.fail(reader.next().unacked, 'it threw');
    server.commit();
  }
  expect(server.broker.queue('q').record.failuresOf(0)).toBeGreaterThan(0);
});
