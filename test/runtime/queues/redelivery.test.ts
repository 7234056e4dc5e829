/** Backoff, last attempts and pauses. Source: docs/reference/queues.md. */
import { describe, expect, test } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { PAGING } from '../../../src/core/broker/index.ts';
import type { QueueTerms } from '../../../src/core/broker/operations/queue-terms.ts';
import { WaitingMessages } from '../../../src/core/broker/queues/waiting-messages.ts';
import { subscribePacket } from '../../support/memory/connection-harness.ts';
import { DestinationServer, numbered, type Receiver } from './destination-harness.ts';

const redelivery = { immediate: 0, delayMs: 1_000, multiplier: 2, delayMaxMs: 60_000 };

function define(server: DestinationServer, terms: QueueTerms, failuresMax = 20): void {
  const bounds = { messages: 1e6, bytes: 1e9, whenFull: 'refuse' } as const;
  const settings = { readers: 'clients', filters: [], qos: 1, bounds, failuresMax } as const;
  server.commit({ type: 'defineQueue', name: 'q', origin: 'operator', settings, terms });
}

async function start(terms: QueueTerms, failuresMax?: number): Promise<DestinationServer> {
  const server = await DestinationServer.start({ paging: PAGING });
  define(server, terms, failuresMax);
  return server;
}

function failAll(server: DestinationServer, reader: Receiver): void {
  for (const { unacked } of reader.take()) reader.consumer.fail(unacked, 'it threw');
  server.commit();
}

const durableOf = ({ broker }: DestinationServer) => required(broker.queue('q'), 'the queue');

describe('backoff', () => {
  test('the waits grow up to their limit, and the last failure makes a dead letter', async () => {
    const server = await start({ redelivery: { ...redelivery, immediate: 2, delayMaxMs: 3_000 } }, 7);
    server.send('q', ['m']);
    const reader = server.receiver('q');
    const waits: number[] = [];
    for (let n = 0; n < 6; n += 1) {
      const since = server.clock.now();
      failAll(server, reader);
      await server.clock.runUntil(() => reader.received.length > 0, 10_000);
      waits.push(Math.round((server.clock.now() - since) / 1000));
    }
    failAll(server, reader);
    expect([waits, server.textsIn('DLQ.q')]).toEqual([[0, 0, 1, 2, 3, 3], ['m']]);
  });

  describe.each(['nothing', 'a failover', 'a restart'])('after %s', (event) => {
    test.each([
      ['others pass, except those of its group', false, ['b', 'c'], ['a0', 'a1', 'a2']],
      ['none passes in a queue that keeps its order', true, [], ['a0', 'a1', 'a2', 'b', 'c']],
    ])('a message waits, and %s', async (_, keepsOrder, first, later) => {
      const server = await start({ redelivery, keepsOrder });
      server.send('q', numbered(3, 'a'), { amqp: { groupId: 'a' } });
      server.send('q', ['b'], { amqp: { groupId: 'b' } });
      server.send('q', ['c']);
      const failing = server.receiver('q', { credit: 1 });
      await server.run(5_000);
      failAll(server, failing);
      failing.close();
      if (event === 'a restart') server.checkpoint();
      if (event !== 'nothing') await server.failOver();
      const { count, dueAt } = durableOf(server).source.backoff;
      expect([count, dueAt - server.context.pairClock.now()]).toEqual([1, 1_000]);
      expect(server.receiver('q', { mode: 'browse' }).take()).toHaveLength(5);
      const reader = server.receiver('q');
      await server.run(900);
      expect(reader.take().map(({ text }) => text)).toEqual(first);
      await server.run(200);
      expect(reader.take().map(({ text }) => text)).toEqual(later);
    });
  });

  test.each([
    ['the message is deleted', ['1']],
    ['backoff is turned off', ['0:1', '1']],
  ])('the wait ends if %s', async (what, texts) => {
    const server = await start({ redelivery, keepsOrder: true });
    server.send('q', numbered(2));
    const reader = server.receiver('q', { credit: 1 });
    failAll(server, reader);
    reader.flow(5);
    if (what === 'backoff is turned off') define(server, {});
    else server.commit({ type: 'settleShared', group: durableOf(server).opId, numbers: [0] });
    expect(reader.texts()).toEqual(texts);
  });

  test.each(['is lost', 'is silent'])(
    'only the oldest message of an MQTT reader that %s waits',
    async (how) => {
      const server = await start({ redelivery: { ...redelivery, delayMs: 10_000 } });
      server.send('q', numbered(3));
      const client = server.serving.connected('device', { keepAlive: 1 });
      client.send(subscribePacket(1, '$queue/q'));
      server.commit();
      if (how === 'is lost') client.dropConnection();
      const reader = server.receiver('q');
      await server.run(5_000);
      expect(reader.texts()).toEqual(['1:1', '2:1']);
      await server.run(10_000);
      expect(reader.texts()).toEqual(['0:1']);
    },
  );

  test('many waiting messages cost a new one nothing, and return within the budget of a turn', async () => {
    const server = await start({ redelivery });
    server.send('q', numbered(2_000));
    const reader = server.receiver('q', { credit: 1e6 });
    await server.run(10);
    failAll(server, reader);
    await server.run(10);
    const { work } = server.broker;
    server.send('q', ['new']);
    expect(reader.texts()).toEqual(['new']);
    expect(server.broker.work - work).toBeLessThan(20);
    const { backoff } = durableOf(server).source;
    server.broker.groupDispatch.wake(backoff.dueAt);
    server.broker.groupDispatch.dispatch(backoff.dueAt, { isSpent: true });
    expect(backoff.count).toBe(1_999);
    await server.run(1_100);
    expect(reader.take().map(({ text }) => text)).toEqual(numbered(2_000));
  });

  test('messages are due in the order of their times', () => {
    const due: number[] = [];
    const waiting = new WaitingMessages((number) => due.push(number));
    for (let n = 0; n < 101; n += 1) waiting.add((n * 37) % 101, 'g', 1 + ((n * 37) % 101));
    for (const now of [0, 50]) while (waiting.step(now));
    expect(due).toEqual(numbered(50).map(Number));
  });
});

describe('a bad message among others', () => {
  test.each([1, 3])('of a transaction is the only dead letter, with failuresMax %i', async (failuresMax) => {
    const server = await start({}, failuresMax);
    server.send('q', numbered(12));
    const reader = server.receiver('q');
    while (reader.received.length > 0) {
      const batch = reader.received.splice(0, 5);
      const transaction = server.destinations.beginTransaction();
      for (const { unacked } of batch) transaction.acknowledge(unacked);
      if (batch.some(({ text }) => text === '2')) transaction.rollback();
      else server.commitTransaction(transaction);
      server.commit();
    }
    expect([server.textsIn('q'), server.textsIn('DLQ.q')]).toEqual([[], ['2']]);
  });

  test('does not stop a program that waits for a full batch', async () => {
    const server = await start({}, 2);
    server.send('q', numbered(3));
    const reader = server.receiver('q');
    const transaction = server.destinations.beginTransaction();
    for (const { unacked } of reader.take()) transaction.acknowledge(unacked);
    transaction.rollback();
    reader.flow(9, true);
    expect([reader.texts(), reader.isDraining]).toEqual([['0:1'], false]);
    reader.flow(9);
    await server.run(31_000);
    expect(reader.texts()).toEqual(['1:1', '2:1']);
  });

  test('is the only dead letter if it kills a program whose acknowledgements are not sent yet', async () => {
    const server = await start({}, 3);
    server.send('q', numbered(5));
    let reader = server.receiver('q');
    for (let batch = reader.take(); batch.length > 0; batch = reader.take()) {
      if (batch.some(({ text }) => text === '2')) {
        reader.close('lost');
        reader = server.receiver('q');
      } else for (const { unacked } of batch) reader.consumer.acknowledge(unacked);
      server.commit();
    }
    expect([server.textsIn('q'), server.textsIn('DLQ.q')]).toEqual([[], ['2']]);
  });

  test('is the only dead letter if its consumer releases everything that it has', async () => {
    const server = await start({}, 2);
    server.send('q', numbered(5));
    const reader = server.receiver('q');
    while (reader.received[0]?.text === '0') {
      for (const { unacked } of reader.take()) reader.consumer.release(unacked);
      server.commit();
    }
    expect([reader.texts(), server.textsIn('DLQ.q')]).toEqual([['1', '2', '3', '4'], ['0']]);
  });
});

test('a paused queue serves only browsers and ends drains, also after a failover', async () => {
  const server = await start({});
  server.commit({ type: 'pauseQueue', name: 'q', isPaused: true });
  await server.failOver();
  const readers = [server.receiver('q'), server.receiver('q', { mode: 'presettled' })];
  const client = server.serving.connected('device');
  client.send(subscribePacket(1, '$queue/q'));
  server.commit();
  client.received();
  server.send('q', numbered(3));
  const draining = server.receiver('q', { selector: 'TRUE' });
  draining.flow(5, true);
  const counts = (): number[] => [...readers.map((one) => one.take().length), client.packets().length];
  expect([counts(), draining.isDraining, draining.texts()]).toEqual([[0, 0, 0], false, []]);
  expect(server.receiver('q', { mode: 'browse' }).texts()).toEqual(numbered(3));
  server.commit({ type: 'pauseQueue', name: 'q', isPaused: false });
  expect(counts()).toEqual([1, 1, 1]);
});

test('messages that consumers fail until they are dead letters are a burst', async () => {
  const server = await start({}, 3);
  server.send('q', numbered(5));
  const reader = server.receiver('q');
  while (reader.received.length > 0) failAll(server, reader);
  expect(server.broker.queues.bursts.lastAt(durableOf(server).messages)).not.toBeNull();
});

test("a message that kills an MQTT client makes no dead letter in the client's other queue", async () => {
  const server = await DestinationServer.start({ queueSettings: { '*': { redeliveryDelay: 0 } } });
  server.send('a', ['bad']);
  server.send('b', ['good']);
  for (let n = 0; n < 21; n += 1) {
    const client = server.serving.connected(`device${n}`);
    for (const name of ['a', 'b']) {
      client.send(subscribePacket(1, `$queue/${name}`));
      server.commit();
    }
    client.dropConnection();
    await server.run(1);
    server.commit();
  }
  const reader = server.receiver('b');
  await server.run(2_100);
  expect([server.textsIn('DLQ.a'), reader.texts()]).toEqual([['bad'], ['good:19']]);
});
