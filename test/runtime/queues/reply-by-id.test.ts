/**
 * Request and reply by ID reads no other messages, and gets what a search of all would. Source: docs/clients/amqp.md.
 *
 * @module-tag slow
 */
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { amqp, AmqpWriter, DESCRIPTOR } from '../../../src/core/amqp/index.ts';
import { PAGING, queueAddress, type MessageHeader } from '../../../src/core/broker/index.ts';
import { DurableQueue } from '../../../src/core/broker/queues/durable-queue.ts';
import { BLOCK_BYTES, HashBlocks, HashSet } from '../../../src/core/broker/queues/hash-blocks.ts';
import { AmqpPair, selectorFilter, textMessage } from '../../support/memory/amqp-pair.ts';
import { DestinationServer, numbered, submission, type Receiver } from './destination-harness.ts';

const BACKLOG = 3_000;
const OPEN = [...numbered(999, 'Camel-0123456789ABCDE-0000000000000'), 'mine'];
const CAMEL = OPEN.map((id) => `JMSCorrelationID='${id}'`).join(' OR ');

function send(server: DestinationServer, ids: readonly string[], header: Partial<MessageHeader> = {}): void {
  server.destinations.ensureQueue('q');
  server.submit(
    ids.map((id) => {
      const properties = amqp.list([`ID:${id}`, null, null, null, null, id]);
      const payload = new AmqpWriter().descriptor(DESCRIPTOR.properties).value(properties).take();
      return submission(queueAddress('q'), '', { payload, amqp: header });
    }),
  );
}

/** Returns a function that tells how many messages queues have read since its last call. */
function readCounter(): () => number {
  const spy = vi.spyOn(DurableQueue.prototype, 'from');
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.splice(0).length;
}

async function withBacklog(): Promise<DestinationServer> {
  const server = await DestinationServer.start({ paging: PAGING });
  for (const priority of [9, 4, 1]) send(server, numbered(BACKLOG / 3, 'old'), { priority, groupId: 'g' });
  await server.run(100);
  return server;
}

test('a reply is found without reading the backlog, even the first after a failover', async () => {
  const server = await withBacklog();
  const reads = readCounter();
  const request = async (selector: string): Promise<void> => {
    reads();
    send(server, ['mine'], { priority: 1, groupId: 'g', deliverAt: server.context.pairClock.now() + 50 });
    for (const [mode, end] of [
      ['acknowledge', 'lost'],
      ['browse', 'clean'],
      ['presettled', 'clean'],
    ] as const) {
      const reader = server.receiver('q', { selector, mode });
      await server.run(100);
      expect(reader.texts()).toEqual([expect.stringContaining('ID:mine')]);
      reader.close(end);
    }
    // When a delay ends, the 64 messages around it are read again.
    expect(reads()).toBeLessThan(100);
  };
  await request("JMSCorrelationID = 'mine'");
  await request("'ID:mine' = JMSMessageID OR JMSCorrelationID = 'other'");
  await request(`JMSPriority < 2 AND JMSCorrelationID IN ('${OPEN.join("','")}')`);
  await request(`(${CAMEL}) AND JMSType IS NULL`);
  server.checkpoint();
  await server.failOver();
  // The first turn has built only a part.
  expect(server.broker.groupDispatch.idIndexes.bytes).toBeLessThan(8 * BACKLOG);
  await server.run(100);
  await request(CAMEL);
});

test('a consumer searches the index once, not for each priority', async () => {
  const server = await withBacklog();
  const search = vi.spyOn(HashBlocks.prototype, 'search');
  onTestFinished(() => search.mockRestore());
  server.receiver('q', { selector: "JMSCorrelationID = 'mine'" });
  expect(search).toHaveBeenCalledTimes(server.broker.groupDispatch.idIndexes.bytes / BLOCK_BYTES);
});

test('without memory for the index a reply is still found, and the memory is returned', async () => {
  for (const end of ['consumed', 'deleted', 'standby']) {
    const server = await DestinationServer.start({ paging: PAGING });
    const { idIndexes } = server.broker.groupDispatch;
    idIndexes.bytesMax = 2 * BLOCK_BYTES;
    send(server, ['mine', ...numbered(1_100), 'mine']);
    await server.run(100);
    expect(idIndexes.bytes).toBe(BLOCK_BYTES);
    const reader = server.receiver('q', { selector: CAMEL });
    await server.run(100);
    expect([reader.received.length, idIndexes.bytes]).toEqual([2, 2 * BLOCK_BYTES]);
    if (end === 'consumed') server.receiver('q', { mode: 'presettled', credit: 2_000 });
    else if (end === 'deleted') server.commit({ type: 'endQueue', name: 'q' });
    else await server.failOver();
    await server.run(100);
    expect(idIndexes.bytes, end).toBe(0);
  }
});

test('consumers get the same messages in the same order as without an index', async () => {
  const step = fc.record({
    does: fc.constantFrom('send', 'send', 'acknowledge', 'browse', 'presettled', 'flow', 'release', 'close'),
    n: fc.nat(9),
    priority: fc.constantFrom(1, 4, 4, 7),
    groupId: fc.constantFrom(null, 'a', 'b'),
    delay: fc.constantFrom(0, 0, 150),
  });
  const property = fc.property(fc.array(step, { minLength: 30, maxLength: 30 }), async (steps) => {
    const run = async (bytesMax: number): Promise<unknown> => {
      const server = await DestinationServer.start();
      server.broker.groupDispatch.idIndexes.bytesMax = bytesMax;
      for (const { does, n, delay, ...header } of steps) {
        const reader: Receiver | undefined = server.receivers[n % server.receivers.length];
        const unacked = reader?.received.at(-1)?.unacked;
        const selector = `JMSCorrelationID = '${n % 3}' OR JMSMessageID = 'ID:9' AND JMSPriority > 1`;
        if (does === 'send')
          send(server, numbered(17), { ...header, deliverAt: server.context.pairClock.now() + delay });
        else if (does === 'flow') reader?.flow(n);
        else if (does === 'close') reader?.close('lost');
        else if (does !== 'release') server.receiver('q', { selector, mode: does, credit: n });
        else if (unacked) reader.consumer.release(unacked);
        server.commit();
        await server.run(100);
      }
      return server.receivers.map(({ received }) =>
        received.map((one) => [one.message.opId, one.deliveryCount]),
      );
    };
    expect(await run(Infinity)).toEqual(await run(0));
  });
  await fc.assert(property, { seed: 6, numRuns: 15 });
});

test('the blocks of a queue with gaps are joined, and keep their entries', () => {
  const total = { bytes: 0 };
  const blocks = new HashBlocks(total);
  const numbers = Array.from({ length: 10_000 }, (_, n) => 2 ** 40 + n);
  for (const number of numbers) blocks.push(number, number % 3, number % 7);
  for (const n of numbers.keys()) {
    const number = required(numbers[(n * 7_919) % numbers.length], 'a number');
    if (number % 10 > 0) blocks.remove(number);
  }
  expect(total.bytes).toBeLessThanOrEqual(32 * 1_000 + BLOCK_BYTES);
  const [found, wanted] = [[] as number[], new HashSet([1])];
  for (let from: number | null = 0; from !== null;) {
    const next = blocks.search(from, wanted);
    if (next === from) found.push(from);
    from = next === from ? from + 1 : next;
  }
  expect(found).toEqual(numbers.filter((n) => n % 10 === 0 && (n % 3 === 1 || n % 7 === 1)));
});

test('a consumer of a queue may list 1,000 IDs, but a subscription keeps the limits of its format', async () => {
  const client = await (await AmqpPair.start()).connect();
  const filters = selectorFilter(CAMEL);
  await client.consume('q', { filters });
  await client.sendAll(
    await client.sender('q'),
    ['other', 'mine'].map((id) => textMessage(id, { correlation_id: id })),
  );
  expect(client.bodies).toEqual(['mine']);
  await client.consume('topic://t', { filters, durable: 2 });
  expect(client.last('detach').error?.description).toContain('more than 4096 bytes');
});
