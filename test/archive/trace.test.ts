/**
 * What a trace says about the messages of each protocol. Source: docs/operate/trace.md.
 *
 * @module-tag slow
 */
import { describe, expect, test, vi } from 'vitest';
import { traceLines } from '../../src/cli/archive/trace-lines.ts';
import { ACCEPTED, amqpError, RELEASED } from '../../src/core/amqp/index.ts';
import { decodeOps, timeOfEntry, Trail } from '../../src/core/broker/index.ts';
import { ACK } from '../../src/core/openwire/index.ts';
import { checkSelector } from '../../src/core/selector/index.ts';
import { StreamConnection } from '../../src/runtime/connections/stream-connection.ts';
import { inTransaction, textMessage, type AmqpPair } from '../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../support/memory/openwire-client.ts';
import { frame, StompClient } from '../support/memory/stomp-client.ts';
import { TracedPair } from './traced-pair.ts';

const order = (id: string, more = {}) => textMessage(`body of ${id}`, { message_id: id, ...more });

async function send(pair: AmqpPair, address: string, ...messages: object[]): Promise<void> {
  const shop = await pair.connect({ containerId: 'shop' });
  await shop.sendAll(await shop.sender(address), messages);
  shop.close();
  await shop.answers();
}

async function change(pair: AmqpPair, action: object, queue: string): Promise<void> {
  const { queueMessages } = pair.server;
  const task = queueMessages.change(
    action,
    { queue },
    queueMessages.startTally({ order: 'queue', why: '', by: 'ann' }),
  );
  void task.step();
  await pair.run(400);
}

const SENT = ['sent by "shop" (AMQP)', 'queued in orders, number 0'];

test('follows a message through a release, a takeover, a dead letter, a copy, a move and a removal', async () => {
  const traced = await TracedPair.start();
  const { pair } = traced;
  await send(pair, 'orders', order('a', { correlation_id: 'A-4711' }));
  const first = await pair.connect({ containerId: 'billing-1' });
  await first.consume('orders');
  first.dispose(0, RELEASED);
  await traced.catchUp();
  await pair.takeOver('crash');
  const second = await pair.connect({ containerId: 'billing-2' });
  await second.consume('orders');
  second.dispose(0, { type: 'rejected', error: amqpError('app:bad', 'no such customer') });
  second.close();
  await send(pair, 'parked', order('b'));
  await change(pair, { type: 'copy', to: 'parked' }, 'DLQ.orders');
  await change(pair, { type: 'move', to: 'orders' }, 'DLQ.orders');
  await change(pair, { type: 'delete' }, 'parked');
  const lines = await traced.lines('A-4711');
  expect(lines).toMatchInlineSnapshot(`
    [
      "sent by "shop" (AMQP)",
      "queued in orders, number 0",
      "orders: delivered to "billing-1" (AMQP)",
      "orders: back in the queue from "billing-1" (AMQP): its consumers could not process it",
      "orders: delivered to "billing-1" (AMQP)",
      "takeover; deliveries and outcomes of the second before may be missing",
      "orders: delivered to "billing-2" (AMQP)",
      "orders: rejected by "billing-2" (AMQP): "no such customer"",
      "orders: now a dead letter in DLQ.orders, number 0",
      "DLQ.orders: copied to parked, number 1, by operator ann",
      "DLQ.orders: moved to orders, number 1, by operator ann",
      "parked: removed by operator ann",
      "still in orders, number 1",
    ]
  `);
  for (const id of ['a', 'ID:AMQP_NO_PREFIX:a']) expect(await traced.lines(id)).toEqual(lines);
});

test('names the clients of OpenWire and STOMP, and their transactions', async () => {
  const traced = await TracedPair.start();
  const { pair } = traced;
  const stomp = await StompClient.connect(pair, 'accept-version:1.2|client-id:script');
  await stomp.send(frame('SEND|destination:/queue/orders|correlation-id:c|persistent:true', 'text'));
  await stomp.send(frame('SUBSCRIBE|id:1|destination:/queue/orders|ack:client-individual'));
  stomp.socket.close();
  const java = await OpenWireClient.connect(pair, { clientId: 'java' });
  await java.consume('queue://orders');
  await pair.run(3_000);
  for (const end of ['rollback', 'commit'] as const) {
    const { transactionId, ...steps } = java.begin();
    java.write(java.ack(java.messages, { transactionId, ackType: ACK.standard }));
    java.write(java.message('queue://next', 'text', { transactionId, correlationId: 'c' }));
    await java.request(steps[end]);
  }
  expect(await traced.lines('c')).toMatchInlineSnapshot(`
    [
      "sent by "script" (STOMP)",
      "queued in orders, number 0",
      "delivered to "script" (STOMP)",
      "back in the queue from "script" (STOMP): its connection was lost",
      "delivered to "java" (OpenWire)",
      "rolled back by "java" (OpenWire), which keeps it",
      "acknowledged by "java" (OpenWire), in a transaction",
      "sent by "java" (OpenWire)",
      "queued in next, number 0",
      "still in next, number 0",
    ]
  `);
});

test('follows an MQTT message into each durable session, unless a pattern excludes it', async () => {
  const traced = await TracedPair.start({ trail: () => ({ excluded: ['sensor-*'] }) });
  const { pair } = traced;
  const clients = ['panel', 'away', 'sensor-1'].map((name) => pair.client(name, false));
  for (const client of clients) await (await client.connect()).subscribe('news');
  clients[1].disconnect();
  (await pair.client('editor').connect()).publish('extra', 'news');
  const report = await traced.report({ conditions: { text: 'extra' } });
  expect(await traced.lines(report.messages[0].messageId)).toMatchInlineSnapshot(`
    [
      "sent by "editor" (MQTT)",
      "queued in the session of "panel", number 0",
      "queued in the session of "away", number 0",
      "the session of "panel": delivered to "panel" (MQTT)",
      "the session of "panel": acknowledged by "panel" (MQTT)",
      "still in the session of "away", number 0",
    ]
  `);
  expect(report.excluded).toEqual(['sensor-*']);
  expect(clients[2].payloads).toEqual(['extra']);
  const trails = traced.archive.entries
    .filter(({ kind }) => kind === 'batch')
    .map(({ body }) => [...decodeOps(body)].at(-1).payload);
  expect(Buffer.concat(trails).includes('sensor-1')).toBe(false);
  pair.server.connections.endSessions(['away'], () => undefined, 'ann');
  expect((await traced.lines(report.messages[0].messageId)).at(-1)).toBe(
    'the session of "away": deleted with its session by operator ann',
  );
});

test('tells expiry, a full queue, a repeat and a message without a queue apart', async () => {
  const traced = await TracedPair.start();
  const { pair } = traced;
  void pair.server.setQueues([], { small: { messagesMax: 1, whenFull: 'dropOldest' } });
  await send(pair, 'orders', order('late', { ttl: 100 }));
  await send(pair, 'small', order('old'), order('new'));
  const once = order('once', { application_properties: { _AMQ_DUPL_ID: 'x' } });
  await send(pair, 'other', once, once);
  await send(pair, 'topic://nobody', order('unheard'));
  await pair.run(2_000);
  const lines = [];
  for (const id of ['late', 'old', 'once', 'unheard']) lines.push(await traced.lines(id));
  expect(lines).toMatchInlineSnapshot(`
    [
      [
        "sent by "shop" (AMQP)",
        "queued in orders, number 0",
        "expired",
      ],
      [
        "sent by "shop" (AMQP)",
        "queued in small, number 0",
        "dropped: the queue was full",
      ],
      [
        "sent by "shop" (AMQP)",
        "queued in other, number 0",
        "still in other, number 0",
        "sent by "shop" (AMQP)",
        "not stored again, because it was a repeat",
      ],
      [
        "sent by "shop" (AMQP)",
        "stored in no queue or durable session; subscribers that were connected may have received it",
      ],
    ]
  `);
});

test('shows a delivery whose message was purged meanwhile', async () => {
  const traced = await TracedPair.start();
  const { pair } = traced;
  await send(pair, 'orders', order('a'));
  const client = await pair.connect({ containerId: 'billing' });
  await client.consume('orders');
  await pair.commit({ type: 'purgeQueue', queue: pair.server.broker.queues.get('orders').opId });
  client.dispose(0, ACCEPTED);
  expect(await traced.lines('a')).toEqual([
    ...SENT,
    'delivered to "billing" (AMQP)',
    'purged',
    'acknowledged by "billing" (AMQP)',
  ]);
});

test('keeps the sender of a message that waits behind an operator', async () => {
  const traced = await TracedPair.start();
  const { pair } = traced;
  const [shop, editor] = [await pair.connect({ containerId: 'shop' }), await pair.client('editor').connect()];
  const handle = await shop.sender('orders');
  for (let n = 0; n < 20; n += 1)
    pair.server.replication.pipeline.proposeExclusive(
      () => [],
      () => undefined,
    );
  shop.send(handle, order('a'));
  editor.publish('body of b', '$queue/orders');
  const { messages } = await traced.report({ conditions: { text: 'body of' } });
  expect(messages.map(({ events }) => events[0].by?.name).sort()).toEqual(['editor', 'shop']);
});

describe('never takes a removal for an acknowledgement', () => {
  const UNKNOWN = 'left the queue; the reason is not recorded, so it may not have been consumed';

  test('if it has no note', async () => {
    const traced = await TracedPair.start();
    const { pair } = traced;
    await send(pair, 'orders', order('a'));
    await (await pair.connect({ containerId: 'billing' })).consume('orders');
    await pair.commit(...pair.server.broker.queue('orders').removalOf([0]));
    expect(await traced.lines('a')).toEqual([...SENT, 'delivered to "billing" (AMQP)', UNKNOWN]);
  });

  test('if the trail is off', async () => {
    let isOn = true;
    const traced = await TracedPair.start({ trail: () => (isOn ? { excluded: [] } : null) });
    const { pair } = traced;
    await send(pair, 'orders', order('a'));
    isOn = false;
    pair.server.trail.update();
    const client = await pair.connect();
    await client.consume('orders');
    client.dispose(0, ACCEPTED);
    const lines = await traced.lines('a');
    expect(lines).toContain(UNKNOWN);
    expect(lines.join()).toContain('the trail is off');
    expect(lines.join()).not.toContain('acknowledged');
  });

  test('if the buffer was full', async () => {
    const traced = await TracedPair.start();
    const { pair } = traced;
    await send(pair, 'orders', order('a'));
    await pair.connect({ containerId: 'billing' }).then((client) => client.consume('orders'));
    const { trail } = pair.server.broker;
    for (let n = 0; n < 10_000; n += 1)
      trail.note('released', { seq: 1, index: 0 }, 0, null, String(n).padEnd(300));
    const unacked = pair.server.broker.queue('orders').deliveryOf(0);
    unacked.owner.settle(unacked);
    const lines = await traced.lines('a');
    expect(lines).toContain(UNKNOWN);
    expect(lines.join()).toContain('the server dropped notes');
    expect(Math.max(...traced.archive.entries.map(({ bytes }) => bytes.length))).toBeLessThan(
      2.1 * 1024 ** 2,
    );
  });
});

test('finds messages by conditions in a period, and prints bodies only on request and as text', async () => {
  const traced = await TracedPair.start();
  const { pair } = traced;
  const inRegion = (id: string, region: string) => order(id, { application_properties: { region } });
  await send(pair, 'orders', inRegion('a', 'north'), inRegion('b', 'south'));
  await pair.run(5_000);
  await send(pair, 'orders', inRegion('c\u001b[2J', 'north'));
  const conditions = { selector: checkSelector("region = 'north'", 'queue') };
  const idsOf = async (query: object) =>
    (await traced.report(query)).messages.map(({ messageId }) => messageId.slice(18, 19));
  expect(await idsOf({ conditions })).toEqual(['a', 'c']);
  const since = (await traced.report('a')).messages[0].events[0].at + 2_000;
  expect(await idsOf({ conditions, since })).toEqual(['c']);
  expect(await idsOf({ until: since })).toEqual(['a', 'b']);
  expect(await idsOf({ conditions: { anywhere: 'SOUTH' } })).toEqual(['b']);
  expect(await idsOf({ value: 'b', conditions })).toEqual([]);
  expect(await traced.report({ conditions, count: 1 })).toMatchObject({ hasMore: true, messages: [{}] });
  const printed = async (withBody: boolean) =>
    [...traceLines(await traced.report({ conditions, withBody }), { format: 'auto', isLookup: false })].join(
      '\n',
    );
  expect(await printed(false)).not.toContain('body of');
  expect(await printed(true)).toContain('body of a');
  expect(await printed(true)).not.toContain('\u001b');
});

test('a pair without an archive does no work for a trail', async () => {
  const methods = ['note', 'noteAll', 'attribute', 'noteOf', 'proposed', 'appendTo', 'excludes'] as const;
  const spies = [
    ...methods.map((name) => vi.spyOn(Trail.prototype, name)),
    vi.spyOn(StreamConnection.prototype, 'actor', 'get'),
  ];
  const workWith = async (trail: object | null) => {
    const traced = await TracedPair.start({ trail: () => trail });
    const { pair } = traced;
    for (const spy of spies) spy.mockClear();
    await (await pair.client('panel', false).connect()).subscribe('news');
    (await pair.client('editor').connect()).publish('extra', 'news');
    await send(pair, 'orders', order('a'), order('b'), order('c'));
    const client = await pair.connect();
    await client.consume('orders');
    client.dispose(0, ACCEPTED);
    const transactionId = await client.declare();
    client.dispose(1, inTransaction(transactionId));
    client.discharge(transactionId, 'commit');
    await traced.catchUp();
    const before = traced.archive.entries.length;
    client.dispose(2, RELEASED);
    await traced.catchUp();
    const { entries } = traced.archive;
    return {
      calls: spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0),
      trails: entries.filter(({ kind, body }) => kind === 'batch' && timeOfEntry(body) !== null).length,
      entriesForNotes: entries.length - before,
    };
  };
  expect(await workWith(null)).toEqual({ calls: 0, trails: 0, entriesForNotes: 0 });
  expect(Math.min(...Object.values(await workWith({ excluded: [] })))).toBeGreaterThan(0);
  vi.restoreAllMocks();
});
