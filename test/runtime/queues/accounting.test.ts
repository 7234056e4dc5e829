/** A message for a queue is refused, queued, confirmed, a dead letter, or counted as dropped. Source: docs/QUEUES.md. */
import { expect, test, vi } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { Broker, NO_PROPERTIES, type MessageContent, type Op } from '../../../src/core/broker/index.ts';
import { ReplicatedMetadata } from '../../../src/runtime/metadata/index.ts';
import {
  DropTotals,
  queuesFrom,
  createExpirySweep,
  type QueueOptions,
} from '../../../src/runtime/queues/index.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import {
  qos2Packet,
  publishPacket,
  ConnectionHarness,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';

const USUAL = { from: [], messagesMax: 1e6, sizeMax: 1e9, whenFull: 'refuse', failuresMax: 20 } as const;

/** An active server with the queue `orders`. */
async function server(options: Partial<QueueOptions[string]> | null = {}, broker = new Broker()) {
  const clock = new SimClock();
  const late: { drops?: DropTotals } = {};
  const serving = new ConnectionHarness({}, broker, {
    clock,
    plugins: [
      createExpirySweep,
      (context) => {
        const metadata = new ReplicatedMetadata({
          broker,
          clock,
          proposals: context,
          now: () => context.pairClock.now(),
        });
        return (late.drops = new DropTotals({ ...context, metadata }));
      },
    ],
  });
  await serving.connections.open();
  const { proposals, connections } = serving;
  const commit = (...ops: readonly Op[]): void => {
    for (const op of ops) proposals.propose(op, null);
    proposals.commit();
  };
  if (options !== null)
    commit(
      ...queuesFrom({ orders: { ...USUAL, ...options } }).map(
        (one) => ({ type: 'declareQueue', ...one }) as const,
      ),
    );
  return {
    ...{ serving, broker, commit },
    now: () => connections.now(),
    run: async (seconds: number): Promise<void> => {
      for (let n = 0; n < seconds * 20; n += 1) await clock.run(50).then(() => commit());
    },
    drops: (name = 'orders') => late.drops?.of(name),
    length: (name = 'orders') => broker.queues.get(name)?.queue.length,
  };
}

const order = (more: Partial<MessageContent> = {}): Op => ({
  ...{ type: 'publish', from: null, address: '$queue/orders', payload: Buffer.from('x'), qos: 1 },
  ...{ isRetained: false, properties: NO_PROPERTIES, expiresAt: null, ...more },
});

const refuse = (...numbers: number[]): Op => ({
  type: 'fail',
  name: 'orders',
  numbers,
  why: 'no',
  isFinal: true,
  at: 1,
});

test.each([
  ['QoS 1', publishPacket('$queue/order', 'x', 2)],
  ['QoS 2', qos2Packet('$queue/order', 'x', 2)],
  ['retained', publishPacket('$queue/order', 'x', 2, true)],
  ['too large', publishPacket('$queue/orders', 'x'.repeat(101), 2)],
  ['too large, by its topic', publishPacket('plant/1', 'x'.repeat(101), 2)],
])(
  'a message that no queue can keep is not acknowledged, but the one before it is (%s)',
  async (_, packet) => {
    const harness = await server({ from: ['plant/#'], sizeMax: 100, whenFull: 'dropOldest' });
    const client = harness.serving.connected('shop');
    client.send(publishPacket('$queue/orders', 'good', 1), packet);
    harness.commit();
    expect([client.received(), client.isOpen, harness.length()]).toEqual(['40020001', false, 1]);
  },
);

test('`$queue/…` is an ordinary topic if somebody has subscribed to it', async () => {
  const harness = await server();
  harness.serving.connected('reader').send(subscribePacket(1, '$queue/order'));
  const client = harness.serving.connected('shop');
  client.send(publishPacket('$queue/order', 'x', 1));
  harness.commit();
  expect(client.received()).toBe('40020001');
});

test('a pair without queues does not acknowledge a message to a queue', async () => {
  const harness = await server(null);
  const client = harness.serving.connected('shop');
  client.send(publishPacket('$queue/order', 'x', 1));
  harness.commit();
  expect([client.received(), client.isOpen]).toEqual(['', false]);
});

test('expired messages leave a queue without readers, wherever they are, and are counted once', async () => {
  const harness = await server();
  const lifetimes = [null, 2_000, 20_000];
  const expiry = (ms: number | null = null): number | null => (ms === null ? null : harness.now() + ms);
  harness.commit(...Array.from({ length: 7_500 }, (_, n) => order({ expiresAt: expiry(lifetimes[n % 3]) })));
  await harness.run(5);
  expect([harness.length(), harness.drops()?.expired]).toEqual([5_000, 2_500]);
  await harness.run(20);
  expect([harness.length(), harness.drops()?.expired]).toEqual([2_500, 5_000]);
});

test('drops are counted by reason, and the next active server continues the counts', async () => {
  const first = await server({ messagesMax: 2, sizeMax: 100, whenFull: 'dropOldest' });
  first.commit(order(), order(), order(), order({ qos: 0, payload: Buffer.alloc(101) }));
  await first.run(1);
  await first.serving.connections.close('a failover');
  const second = await server(null, first.broker);
  second.commit(order());
  expect(second.drops()).toMatchObject({ full: 2, tooLarge: 1, expired: 0 });
  expect(second.broker.droppedMessages).toBe(0);
});

test('a dead letter outlives its expiry, and can be read', async () => {
  const harness = await server();
  harness.commit(order({ expiresAt: harness.now() + 1_000 }), refuse(0));
  await harness.run(5);
  const reader = harness.serving.connected('reader');
  reader.send(subscribePacket(1, '$queue/DLQ.orders', 2));
  await harness.run(1);
  expect([reader.packets().join(), harness.length('DLQ.orders')]).toEqual([
    expect.stringContaining('=x q1'),
    1,
  ]);
});

test('the sweep visits only queues with messages that may expire, and finds one that gets such a message', async () => {
  const harness = await server();
  harness.commit(order());
  await harness.run(3);
  const { queue } = required(harness.broker.queues.get('orders'), 'the queue');
  const visits = vi.spyOn(queue, 'length', 'get');
  await harness.run(3);
  expect(visits).not.toHaveBeenCalled();
  harness.commit(order({ expiresAt: harness.now() + 2_000 }));
  await harness.run(4);
  expect([harness.length(), harness.drops()?.expired]).toEqual([1, 1]);
});
