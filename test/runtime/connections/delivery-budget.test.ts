/**
 * What is on its way to clients has one budget. Source: docs/reference/limits.md, "Memory for clients".
 *
 * @module-tag slow
 */
import { expect, test, vi } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import { ConsumerAccount } from '../../../src/runtime/connections/delivery/consumer-account.ts';
import { DELIVERY_BYTES, DeliveryBudget } from '../../../src/runtime/connections/delivery/delivery-budget.ts';
import { OutputAccount } from '../../../src/runtime/connections/delivery/output-account.ts';
import { flowOf } from '../../../src/server/queues/queue-flow.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { publish as publishOp } from '../../support/memory/broker-harness.ts';
import { ConnectionHarness, type MemoryClient } from '../../support/memory/connection-harness.ts';
import { OpenWireClient } from '../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../support/memory/stomp-client.ts';
import * as v5 from '../v5.ts';

const [BUDGET, LARGE, STALL_MS] = [4_000_000, 'x'.repeat(500_000), 60_000];
const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
const messagesOf = (client: MemoryClient): number =>
  v5.packetsOf(client).filter(({ cmd }) => cmd === 'publish').length;

async function serving(deliveryBytesMax = BUDGET) {
  const server = new ConnectionHarness({ stallTimeout: STALL_MS }, new Broker(), {
    deliveryBytesMax,
  });
  await server.connections.open();
  server.proposals.commit();
  const producer = v5.connected(server, 'producer');
  let messageId = 0;
  return {
    server,
    use: () => server.connections.deliveryBudget.use,
    subscriber: (id: string, topic: string, isReading = false): MemoryClient =>
      Object.assign(v5.subscribed(server, id, topic, v5.lasting(3_600)), { isReading }),
    publish: async (topic: string, payload: string, ms = 300): Promise<void> => {
      producer.send(v5.publish(topic, payload, { messageId: (messageId += 1) }));
      server.proposals.commit();
      await server.clock.runUntil(() => false, ms);
    },
  };
}

test('slow subscribers share a large body', async () => {
  const { subscriber, publish, use } = await serving();
  const slow = numbers(30).map((n) => subscriber(`slow-${n}`, 't'));
  await publish('t', LARGE);
  expect(slow.map(messagesOf)).toEqual(slow.map(() => 1));
  expect(Math.floor(use().bytes / LARGE.length)).toBe(1);
});

test.each([
  ['sessions', ''],
  ['queues', '$share/g/'],
])(
  'large messages of different %s wait their turn, a fast client passes them, and none is dropped',
  async (_, prefix) => {
    const { server, subscriber, publish, use } = await serving();
    const fast = subscriber('fast', 'fast', true);
    await publish('fast', LARGE);
    const slow = numbers(10).map((n) => subscriber(`slow-${n}`, `${prefix}t${n}`));
    for (const n of numbers(10)) await publish(`t${n}`, LARGE);
    expect([use().waiting, use().bytes < BUDGET / 2]).toEqual([7, true]);
    await publish('fast', LARGE);
    expect(messagesOf(fast)).toBe(2);
    for (const client of slow) client.startReading();
    await server.clock.runUntil(() => false, 1_000);
    expect([slow.map(messagesOf), use().waiting, use().bytes < LARGE.length]).toEqual([
      slow.map(() => 1),
      0,
      true,
    ]);
  },
);

test('a new client gets a large message while fast clients are busy all the time', async () => {
  const { subscriber, publish } = await serving();
  const fast = numbers(3).map((n) => subscriber(`fast-${n}`, `t${n}`, true));
  for (const n of numbers(3)) await publish(`t${n}`, LARGE);
  const sendNext = async (n: number): Promise<void> => {
    const client = fast[n % 3];
    client?.startReading();
    if (client !== undefined) client.isReading = false;
    await publish(`t${n % 3}`, LARGE);
  };
  for (const n of numbers(3)) await sendNext(n);
  const late = subscriber('late', 'late', true);
  await publish('late', LARGE, 0);
  for (const n of numbers(15)) await sendNext(n);
  expect([fast.map(messagesOf), messagesOf(late)]).toEqual([[7, 7, 7], 1]);
});

test.each([
  ['an ordinary day', false],
  ['a memory alarm', true],
])('during %s, a new client does not wait for slow ones that have large messages', async (_, isAlarm) => {
  const { server, subscriber, publish } = await serving();
  const slow = numbers(2).map((n) => subscriber(`slow-${n}`, `t${n}`));
  for (const topic of ['t0', 't1', 't0', 't1']) await publish(topic, LARGE, 1_000);
  subscriber('new', 'next').send(v5.disconnect());
  for (const _ of numbers(3)) await publish('next', LARGE);
  const late = server.client();
  late.send(v5.connect('new', v5.lasting(3_600)));
  server.proposals.commit();
  if (isAlarm) server.connections.memoryAlarm.raise();
  let received = 0;
  for (const messageId of [1, 2, 3]) {
    await server.clock.runUntil(() => false, 300);
    received += messagesOf(late);
    late.send(v5.ack('puback', messageId));
    server.proposals.commit();
  }
  expect([received, slow.map(messagesOf)]).toEqual([3, [1, 1]]);
});

test('a member of a group that waits for a large message still gets those with QoS 0', async () => {
  const { server, subscriber, publish, use } = await serving();
  for (const n of numbers(3)) subscriber(`slow-${n}`, `t${n}`);
  const member = subscriber('member', '$share/g/work', true);
  for (const topic of ['t0', 't1', 't2', 'work']) await publish(topic, LARGE);
  v5.connected(server, 'sensor').send(v5.publish('work', 'small'));
  await server.clock.runUntil(() => false, 300);
  expect([use().waiting, messagesOf(member)]).toEqual([1, 1]);
});

test('a client that reads nothing is disconnected if others wait for its memory', async () => {
  const { server, subscriber, publish } = await serving();
  const stalled = numbers(3).map((n) => subscriber(`stalled-${n}`, `t${n}`));
  for (const n of numbers(3)) await publish(`t${n}`, LARGE);
  const waiting = subscriber('waiting', 'next', true);
  await publish('next', LARGE);
  expect(messagesOf(waiting)).toBe(0);
  await server.clock.runUntil(() => false, STALL_MS + 1_000);
  expect([stalled.map(({ isOpen }) => isOpen), messagesOf(waiting)]).toEqual([[false, false, false], 1]);
});

test('consumers with a large prefetch share the deliveries without an outcome, and a new one still gets some', async () => {
  const deliveries = 200;
  const pair = await AmqpPair.start({ deliveryBytesMax: 4 * deliveries * DELIVERY_BYTES });
  const workers: StompClient[] = [];
  for (const n of numbers(5)) {
    const worker = await StompClient.connect(pair);
    await worker.send(
      ...numbers(300).map((m) => frame(`SEND|destination:/queue/q${n}|persistent:true`, `${m}`)),
    );
    await worker.send(frame(`SUBSCRIBE|id:1|destination:/queue/q${n}|ack:client|prefetch-count:0`));
    workers.push(worker);
  }
  const held = workers.map(({ messages }) => messages.length);
  expect(Math.min(...held)).toBeGreaterThan(0);
  expect(held.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(2 * deliveries + workers.length);
  for (const worker of workers)
    for (let seen = 0; seen < worker.messages.length;) {
      seen = worker.messages.length;
      await worker.send(worker.answer('ACK', `${seen - 1}`));
    }
  expect(numbers(5).map((n) => pair.lengthOf(`q${n}`))).toEqual([0, 0, 0, 0, 0]);
});

test.each([
  [1_000, true],
  [20, false],
])(
  'a consumer that waits for its batch of %d is told apart from one that hangs',
  async (prefetch, isShort) => {
    const pair = await AmqpPair.start({ deliveryBytesMax: 400 * DELIVERY_BYTES });
    const worker = await StompClient.connect(pair);
    await worker.send(...numbers(300).map((n) => frame('SEND|destination:/queue/q|persistent:true', `${n}`)));
    await worker.send(frame(`SUBSCRIBE|id:1|destination:/queue/q|ack:client|prefetch-count:${prefetch}`));
    await pair.run(11_000);
    const { stall } = flowOf(pair.server.broker.queue('q'), [], pair.server, pair.server.connections.now());
    expect([stall.cause, stall.why.includes('no memory to send it more')]).toEqual([
      'notAcknowledging',
      isShort,
    ]);
  },
);

test('searches for retained messages count, and find all of them with a small share', async () => {
  const { server, use } = await serving(400_000);
  for (const n of numbers(3_000))
    server.proposals.propose(publishOp(`r/${n}`, 'x', { isRetained: true }), null);
  server.proposals.commit();
  const clients = numbers(20).map((n) => v5.connected(server, `c${n}`));
  const searches = vi.spyOn(server.broker, 'retainedAddresses');
  for (const client of clients) client.send(v5.subscribe(1, 'r/#', { qos: 0 }));
  server.proposals.commit();
  expect(use().bytes).toBeGreaterThan(20 * 500 * 8);
  await server.clock.runUntil(() => false, 5_000);
  expect([searches.mock.calls[0][2], searches.mock.calls[19][2]]).toEqual([12_500, 625]);
  expect([clients.map(messagesOf), use().bytes]).toEqual([clients.map(() => 3_000), 0]);
});

test('a pull on an idle server does not find its queue empty because of a message that was sent already', async () => {
  const pair = await AmqpPair.start({ deliveryBytesMax: BUDGET });
  const client = await OpenWireClient.connect(pair);
  for (const text of ['a', 'b', 'c']) await client.request(client.message('q', text.repeat(BUDGET / 4)));
  await client.consume('q', { prefetch: 0 });
  for (const count of [1, 2, 3]) {
    client.write({ kind: 'MessagePull', consumerId: client.consumerId, timeout: -1 });
    await pair.until(() => client.dispatches.length === count, 1_000);
  }
  expect(client.texts.map((text) => text[0])).toEqual(['a', 'b', 'c']);
});

test("consumers that never acknowledge don't take the batch of a program that commits every 500 messages", () => {
  const budget = new DeliveryBudget(new SimClock(), () => 64 * 1024 * 1024);
  const take = (wanted: number): number => {
    let unsettled = 0;
    const output = { holder: null, pace: 'unknown', onContended: () => undefined };
    const account = new ConsumerAccount({ budget, output, unsettled: () => unsettled });
    for (; unsettled < wanted && account.credit > 0; account.lent()) unsettled += 1;
    return unsettled;
  };
  expect(numbers(5).map(() => take(100_000) < 16_000)).toEqual(numbers(5).map(() => true));
  expect(numbers(20).map(() => take(500))).toEqual(numbers(20).map(() => 500));
});

test('at a memory alarm, consumers give back the large messages that they have not sent, and take turns', () => {
  let bytesMax = BUDGET;
  const budget = new DeliveryBudget(new SimClock(), () => bytesMax);
  const output = { holder: null, pace: 'fast', onContended: () => undefined };
  const message = { payload: Buffer.from(LARGE), bytes: LARGE.length };
  const accounts = numbers(3).map(() => new ConsumerAccount({ budget, output }));
  const assign = (account: ConsumerAccount): boolean => {
    if (account.admits(message)) account.assigned(message);
    return !account.isWaiting && account.credit > 0;
  };
  expect(accounts.map(assign)).toEqual([true, true, true]);
  bytesMax = 0;
  expect(accounts.map(({ credit }) => credit)).toEqual([0, 0, 0]);
  for (const account of accounts) account.sentAll();
  expect(accounts.map(assign)).toEqual([true, true, false]);
});

test('small writes reach the budget together, and a connection hides less than 1 KiB of them', () => {
  const clock = new SimClock();
  const budget = new DeliveryBudget(clock, () => BUDGET);
  const add = vi.spyOn(budget, 'add');
  const account = new OutputAccount({ budget, clock, holder: {}, backlog: () => 0, onContended: vi.fn() });
  for (const n of numbers(1_000)) {
    account.wrote(Buffer.alloc(10));
    expect(10 * (n + 1) - budget.use.bytes).toBeLessThan(1024);
  }
  expect(add).toHaveBeenCalledTimes(9);
});
