/**
 * The work for a message does not grow with other consumers or with earlier searches. Source: src/core/broker/queues/README.md.
 *
 * @module-tag slow
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { amqp, AmqpWriter, DESCRIPTOR } from '../../../src/core/amqp/index.ts';
import { PAGING, queueAddress } from '../../../src/core/broker/index.ts';
import { Cursor } from '../../../src/core/broker/queues/cursor.ts';
import { DurableQueue } from '../../../src/core/broker/queues/durable-queue.ts';
import { temporarySizeQuota } from '../../../src/runtime/queues/index.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { flowOf, sampleOf } from '../../../src/server/queues/queue-flow.ts';
import { DestinationServer, numbered, submission } from './destination-harness.ts';

const numberOf = (text: string): number => parseInt(text.slice(-6), 36) % 2 ** 31;

/** Each text is the correlation ID and the subject of a message, and gives it its number in a group. */
function send(server: DestinationServer, texts: readonly string[], priority = 4): void {
  server.destinations.ensureQueue('q');
  server.submit(
    texts.map((text) => {
      const properties = amqp.list([
        null,
        null,
        null,
        text,
        null,
        text,
        ...Array(5).fill(null),
        amqp.uint(numberOf(text)),
      ]);
      const payload = new AmqpWriter().descriptor(DESCRIPTOR.properties).value(properties).take();
      return submission(queueAddress('q'), '', { payload, amqp: { priority } });
    }),
  );
}

/** Returns a function that tells how often the method was called since its last call. */
function counter<T extends object>(prototype: T, method: keyof T): () => number {
  const spy = vi.spyOn(prototype, method as never);
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.splice(0).length;
}

const SELECTORS: readonly (readonly [string, (text: string) => string])[] = [
  ['correlation ID', (text) => `JMSCorrelationID = '${text}'`],
  ['other field', (text) => `JMSType IN ('${text}', '${text}-again')`],
  ['number', (text) => `JMSXGroupSeq = ${numberOf(text)}.0`],
  ['text beside one that all share', (text) => `JMSDeliveryMode = 'PERSISTENT' AND JMSType = '${text}'`],
];

test.each(SELECTORS)(
  'a reply costs the same beside 500 consumers that each wait for their %s',
  async (_, selecting) => {
    const server = await DestinationServer.start();
    send(server, []);
    const idle = numbered(500, 'idle').map((text) => server.receiver('q', { selector: selecting(text) }));
    await server.run(100);
    const searches = counter(Cursor.prototype, 'peek');
    for (const text of numbered(5, 'mine')) {
      const requester = server.receiver('q', { selector: selecting(text) });
      send(server, [text]);
      await server.run(10);
      expect(requester.texts()).toEqual([expect.stringContaining(text)]);
      requester.close();
    }
    expect(searches()).toBeLessThan(200);
    send(server, [numbered(500, 'idle')[7]], 9);
    await server.run(100);
    expect(idle.flatMap((one, n) => one.texts().map(() => n))).toEqual([7]);
  },
);

test('an idle consumer gets a message that another one gives back, and one that comes after a purge', async () => {
  const server = await DestinationServer.start();
  send(server, ['a']);
  const first = server.receiver('q');
  const waiting = server.receiver('q', { selector: "JMSType = 'a'" });
  await server.run(10);
  expect([first.texts().length, waiting.texts().length]).toEqual([1, 0]);
  first.close();
  await server.run(10);
  expect(waiting.texts()).toHaveLength(1);
  server.commit({ type: 'purgeQueue', queue: server.broker.queues.get('q').opId });
  send(server, ['b', 'a']);
  await server.run(10);
  expect(waiting.texts()).toHaveLength(1);
});

const BACKLOG = 20_000;

async function withBacklog(): Promise<DestinationServer> {
  const server = await DestinationServer.start({ paging: PAGING });
  for (let n = 0; n < BACKLOG; n += 1_000) send(server, Array<string>(1_000).fill('video'));
  send(server, ['image', 'image']);
  await server.run(20_000);
  return server;
}

test('consumers that leave before their search ends reach their messages, and read the backlog once', async () => {
  const server = await withBacklog();
  const reads = counter(DurableQueue.prototype, 'from');
  const failing = server.receiver('q', { credit: 0 });
  let [found, consumers] = [0, 0];
  for (; found < 2 && consumers < 100; consumers += 1) {
    const consumer = server.receiver('q', { selector: "JMSType LIKE 'im%'", credit: 1 });
    for (const { unacked } of consumer.take()) {
      consumer.consumer.acknowledge(unacked);
      found += 1;
    }
    consumer.close();
    // The head of the queue comes back, which must not start the search again.
    failing.flow(1);
    failing.consumer.fail(failing.next().unacked, null);
    server.broker.groupDispatch.wake(server.context.pairClock.now());
  }
  expect(found).toBe(2);
  expect(consumers).toBeGreaterThan(3);
  expect(reads()).toBeLessThan(1.1 * BACKLOG);
});

test('while the server searches, the status does not blame the program', async () => {
  const server = await withBacklog();
  const earlier = sampleOf(server.broker.queue('q'), server.context.pairClock.now() - 20_000);
  const stall = () =>
    flowOf(
      server.broker.queue('q'),
      [earlier],
      { connections: { connectionOf: () => null, memoryAlarm: { isOn: false } }, broker: server.broker },
      server.context.pairClock.now(),
    ).stall;
  const consumer = server.receiver('q', { selector: "JMSType = 'sound'" });
  expect(stall()).toMatchObject({
    cause: 'delayed',
    why: expect.stringMatching(/^the server is still searching 20,002 /),
  });
  await server.run(100);
  expect(stall()).toMatchObject({ cause: 'selector' });
  consumer.close();
  server.receiver('q', { credit: 0 });
  expect(stall()).toMatchObject({ cause: 'notReceiving' });
});

test('a change of prioritizedMessages applies to the next consumer, with or without a selector', async () => {
  const settings = { queueSettings: {} };
  const server = await DestinationServer.start(settings);
  for (let n = 0; n < 20; n += 1) for (const priority of [1, 9]) send(server, [`is${priority}`], priority);
  const firsts = (): string[] =>
    [null, "JMSType LIKE 'is%'"].map((selector) => {
      const consumer = server.receiver('q', { selector, credit: 1 });
      const [text] = consumer.texts();
      consumer.close();
      return /is\d/.exec(text)[0];
    });
  await server.run(10);
  expect(firsts()).toEqual(['is9', 'is9']);
  settings.queueSettings = { '*': { prioritizedMessages: false } };
  expect(firsts()).toEqual(['is1', 'is1']);
});

test('replies do not add up all temporary queues of their user until the quota is near', () => {
  const names = new Set(numbered(3_000, 'temp/'));
  const [queue, clock] = [{ bytes: 0 }, new SimClock()];
  const get = vi.fn((name: string) => ({
    terms: { owner: { user: null } },
    queue: name === 'temp/0' ? queue : { bytes: 0 },
  }));
  const now = vi.spyOn(clock, 'now');
  const isReached = temporarySizeQuota(
    { temporaryPerUserSizeMax: 100_000 },
    { queues: { get, owners: { temporariesOf: () => names } } },
    clock,
  );
  const lookUps: number[] = [];
  for (; !isReached(queueAddress('temp/0'), 10_000); queue.bytes += 10_000) {
    lookUps.push(get.mock.calls.splice(0).length);
    now.mockReturnValue(100 * lookUps.length);
  }
  expect(lookUps.slice(0, 6)).toEqual([6_001, 1, 1, 1, 1, 6_001]);
  expect(queue.bytes).toBe(100_000);
});
