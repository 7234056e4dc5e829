/**
 * The numbers of a queue and why it is not moving, with rhea and MQTT.js in virtual time. Source: docs/operate/queues.md.
 *
 * @module-tag slow
 */
import rhea, { type EventContext, type ReceiverOptions } from 'rhea';
import { expect, onTestFinished, test, vi } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { clientLines, flowLines, queueTable } from '../../../src/cli/queues/queue-screen.ts';
import { DEAD_LETTER_SETTINGS } from '../../../src/core/broker/index.ts';
import { DISPATCH_LIMITS } from '../../../src/core/broker/queues/dispatch-limits.ts';
import { stallText, worstQueues } from '../../../src/core/verdict/index.ts';
import { QueueMeter } from '../../../src/server/queues/queue-meter.ts';
import { sessionFlowOf } from '../../../src/server/queues/session-flow.ts';
import { AmqpPair, inTransaction } from '../../support/memory/amqp-pair.ts';
import { connectMqttJs, connectRhea } from '../../support/memory/real-clients.ts';
import { LONG_MS } from '../../support/memory/test-pair.ts';
import { ORDERS } from '../../support/samples/forward-status.ts';
import { guard } from '../../support/strict-guard.ts';
import { EndpointHarness } from '../api/endpoint-harness.ts';

/** Measures the server that is active now. */
function operatorOf(pair: AmqpPair) {
  const { server, clock } = pair;
  const queueMeter = new QueueMeter({ ...server, guard, clock });
  queueMeter.update(true);
  const api = new EndpointHarness({ ...server, clock, queueMeter, profile: { queues: {}, forwards: {} } });
  const list = async (query: Record<string, string>) =>
    (await Promise.all([api.request('GET /declared-queues', query), pair.run(1)]))[0];
  const show = async (name = 'q') => {
    const page = await list({ name, only: 'yes', shared: 'yes' });
    const row = required(page.queues[0], name);
    return {
      ...row,
      row,
      clients: required(page.clients, 'clients'),
      sentence: row.stall && stallText(row.stall),
    };
  };
  return { list, show, now: () => queueMeter.now() };
}

async function start(started = AmqpPair.start()) {
  const pair = await started;
  /** The libraries need turns of the real event loop. */
  const run = async (ms = 1_000): Promise<void> => {
    for (let left = ms; left > 0; left -= 100) {
      await new Promise((resolve) => setImmediate(resolve));
      await pair.run(100);
    }
  };
  const operator = operatorOf(pair);
  const sender = connectRhea(pair, 'shop').open_sender({ target: {} });
  await run();
  const send = (count: number, fields: object = {}): Promise<void> => {
    for (let n = 0; n < count; n += 1) sender.send({ to: 'q', durable: true, body: 'an order', ...fields });
    return run();
  };
  const receive = (options: ReceiverOptions = {}, id = 'billing') =>
    connectRhea(pair, id).open_receiver({ source: 'q', ...options });
  return { pair, run, send, receive, ...operator };
}

test('no consumer: a browser is none, and a consumer without credit is told apart', async () => {
  const { run, send, receive, show } = await start();
  receive({ source: { address: 'q', distribution_mode: 'copy' } }, 'viewer');
  await send(3);
  expect(await show()).toMatchObject({
    ...{ ready: 3, consumers: 0, readers: 1 },
    sentence: 'no consumer is connected; start the consuming program, or check the name that it uses',
  });
  const receiver = receive({ credit_window: 0 });
  await run(11_000);
  expect((await show()).sentence).toMatch(/^the consumers are connected, but ask for no messages; /);
  receiver.add_credit(9);
  await run();
  expect(await show()).toMatchObject({
    stall: null,
    totals: { received: 3, acknowledged: 3, redelivered: 0 },
  });
});

test('a consumer that acknowledges nothing is named, even beside one that works', async () => {
  const { run, send, receive, show, now } = await start();
  receive({ autoaccept: false, credit_window: 0 }).add_credit(4);
  await send(10);
  expect(await show()).toMatchObject({ ready: 6, unacknowledged: 4, stall: null });
  receive({}, 'healthy');
  await run(11_000);
  const { row, clients } = await show();
  expect([...flowLines(row, now()), ...clientLines(clients, now())]).toEqual(
    [
      /^not moving +consumer "billing" \(.+\) holds 4 messages and has acknowledged none for 1\d s; check that program/,
      /^messages +0 ready, 4 unacknowledged, 0 delayed, 0 dead/,
      /^oldest +12 s$/,
      /^in +0\.7\d per second, 10 since/,
      /^acknowledged 0\.4\d per second, 6 since/,
      /^redelivered +0 per second, 0 since/,
      /^consumer +billing, anonymous, AMQP from .+: 4 unacknowledged, 0 acknowledged$/,
      /^consumer +healthy, .*: 0 unacknowledged, 6 acknowledged, the last 1[01] s ago$/,
      /^producer +shop, anonymous, AMQP from .+: 10 sent, the last 12 s ago$/,
    ].map((line) => expect.stringMatching(line) as string),
  );
});

test.each([
  ['little', 1],
  ['much', 1000],
])(
  'consumers with %s prefetch that are too slow, with the time until the queue is full',
  async (_, prefetch) => {
    const { send, receive, show } = await start();
    const held: EventContext[] = [];
    const receiver = receive({ autoaccept: false, credit_window: 0 }).on('message', (one: EventContext) =>
      held.push(one),
    );
    receiver.add_credit(prefetch);
    for (let second = 0; second < 16; second += 1) {
      await send(5);
      held.shift()?.delivery?.accept();
      receiver.add_credit(1);
    }
    expect((await show()).sentence).toMatch(
      /^the consumers are too slow: 4\.\d messages arrive per second, 0\.\d+ are acknowledged, and the queue will be full in [23] days; add consumers/,
    );
  },
);

test('no matching selector', async () => {
  const { send, receive, show } = await start();
  receive({ source: { address: 'q', filter: rhea.filter.selector("region = 'EU'") } });
  for (const region of ['EU', 'US']) await send(2, { application_properties: { region } });
  const { sentence, clients } = await show();
  expect(sentence).toMatch(/^2 messages match no consumer's selector \("region = 'EU'"\); /);
  expect(clients.consumers).toMatchObject([{ selector: "region = 'EU'", acknowledged: 2 }]);
});

test('delayed messages are counted without a consumer, until they are due, and after both servers have restarted', async () => {
  const { pair, run, send, show } = await start();
  for (const delay of [3_000, 3_600_000])
    await send(2, { message_annotations: { 'x-opt-delivery-delay': delay } });
  expect((await show()).sentence).toMatch(
    /^4 messages are delayed by the producer, and the next is due in 1 s; /,
  );
  await run(15_000);
  expect(await show()).toMatchObject({ ready: 2, delayed: 2, stall: { cause: 'noConsumer' } });
  for (const act of ['crash', 'start'] as const)
    for (const machine of [pair.primary, pair.secondary]) machine[act]();
  await pair.until(() => pair.serving.port.isOpen, LONG_MS);
  const later = operatorOf(pair);
  await run(6_000);
  expect(await later.show()).toMatchObject({ ready: 2, delayed: 2, totals: { received: 0 } });
});

test.each([0, 300])(
  'a message waits only from its delivery time, and hides none that comes %i later',
  async (between) => {
    const { run, send, receive, show, now } = await start();
    const waited = async (): Promise<number> =>
      Math.floor((now() - ((await show()).waitingSince ?? Infinity)) / 1_000);
    const take = (subject: string) =>
      receive({ source: { address: 'q', filter: rhea.filter.selector(`JMSType = '${subject}'`) } }, subject);
    await send(1, { message_annotations: { 'x-opt-delivery-delay': 20_000 } });
    take('quick');
    await send(between, { subject: 'quick' });
    await run(5_000);
    expect((await show()).waitingSince).toBeNull();
    await send(1, { subject: 'left' });
    await run(6_000);
    expect(await waited()).toBeOneOf([6, 7]);
    take('left');
    await run(12_000);
    expect(await waited()).toBeOneOf([5, 6]);
  },
);

test('failing, and with backoff waiting for redelivery', async () => {
  const { pair, run, send, receive, show } = await start(AmqpPair.startWithoutBackoff());
  await send(2);
  const { settings } = required(pair.server.broker.queues.get('q'), 'the queue');
  const redelivery = { immediate: 1, delayMs: 60_000, multiplier: 2, delayMaxMs: 60_000 };
  await pair.commit({
    type: 'defineQueue',
    name: 'later',
    origin: 'operator',
    settings,
    terms: { redelivery },
  });
  await send(2, { to: 'later' });
  for (const source of ['q', 'later'])
    receive({ source, autoaccept: false }, source).on('message', ({ delivery }: EventContext) =>
      pair.clock.after(500, () => delivery?.modified({ delivery_failed: true })),
    );
  await run(4_000);
  expect((await show()).sentence).toMatch(/^messages keep failing and are redelivered; look for the error/);
  const later = await show('later');
  expect(later).toMatchObject({
    ready: 0,
    unacknowledged: 0,
    delayed: 2,
    retrying: 2,
    totals: { redelivered: 2 },
  });
  expect(later.sentence).toMatch(
    /^2 messages have failed and are waiting for redelivery, the next in 5\d s; /,
  );
});

test('a queue that keeps its order is failing while its first message waits', async () => {
  const { pair, run, send, receive, show } = await start();
  const redelivery = { immediate: 0, delayMs: 60_000, multiplier: 1, delayMaxMs: 60_000 };
  const settings = { ...DEAD_LETTER_SETTINGS, failuresMax: 9 };
  await pair.commit({
    type: 'defineQueue',
    name: 'q',
    origin: 'operator',
    settings,
    terms: { redelivery, keepsOrder: true },
  });
  receive({ autoaccept: false }).on('message', ({ delivery }: EventContext) =>
    delivery?.modified({ delivery_failed: true }),
  );
  for (const count of [1, 5]) await send(count);
  await run(40_000);
  expect(await show()).toMatchObject({ ready: 5, retrying: 1, stall: { cause: 'failing' } });
});

test('held by a group', async () => {
  const { run, send, receive, show } = await start();
  receive({ autoaccept: false, credit_window: 0 }).add_credit(1);
  await send(5, { group_id: 'customer 7' });
  receive({}, 'idle');
  await run(11_000);
  expect((await show()).sentence).toMatch(
    /^messages are held by their message group, whose consumer "billing" /,
  );
});

test('the limit of held messages is named', async () => {
  const { run, send, receive, show } = await start();
  receive({ autoaccept: false, credit_window: 0 }).add_credit(1);
  await send(5, { group_id: 'customer 7' });
  const limit = vi.spyOn(DISPATCH_LIMITS, 'held', 'get').mockReturnValue(2);
  onTestFinished(() => limit.mockRestore());
  receive({}, 'idle');
  await run(11_000);
  expect((await show()).sentence).toMatch(
    /^2 messages wait for the consumers of their message groups, which is the limit/,
  );
});

test('too large for an AMQP and an MQTT consumer', async () => {
  const { pair, run, send, receive, show } = await start();
  receive({ max_message_size: 500 });
  await send(1, { body: 'x'.repeat(2_000) });
  connectMqttJs(pair, { protocolVersion: 5, properties: { maximumPacketSize: 500 } }).subscribe('$queue/q', {
    qos: 1,
  });
  await run();
  const { consumers, sentence } = await show();
  expect(`${consumers}: ${sentence}`).toMatch(/^2: a message of 2\.0 KiB is too large for the consumers; /);
});

test('paused', async () => {
  const { pair, run, send, receive, show } = await start();
  receive();
  await run();
  await pair.commit({ type: 'pauseQueue', name: 'q', isPaused: true });
  await send(2);
  expect(await show()).toMatchObject({
    ...{ ready: 2, unacknowledged: 0, consumers: 1, isPaused: true },
    sentence: 'an operator has paused delivery; to continue, run lockstep queue resume q',
  });
});

test('a transaction acknowledges when it commits, and a rollback redelivers', async () => {
  const { pair, run, send, show } = await start();
  await send(1);
  const client = await pair.connect();
  await client.consume('q');
  for (const [delivery, how] of (['rollback', 'commit'] as const).entries()) {
    const id = await client.declare();
    client.dispose(delivery, inTransaction(id));
    client.discharge(id, how);
    await run();
  }
  expect(await show()).toMatchObject({
    totals: { received: 1, acknowledged: 1, redelivered: 1 },
    clients: { consumers: [{ unacknowledged: 0, acknowledged: 1 }] },
  });
});

test('a durable subscription, a shared subscription and a session of MQTT', async () => {
  const { pair, run, receive, show, list, now } = await start();
  receive({ name: 'news', source: { address: 'topic://t', durable: 2, expiry_policy: 'never' } });
  for (const [clientId, filter] of [
    ['worker', '$share/g/t'],
    ['panel', 't'],
  ] as const) {
    const client = connectMqttJs(pair, { clientId, clean: false }).subscribe(filter, { qos: 1 });
    client.handleMessage = ({ payload }, done) => void (String(payload) === 'first' && done());
  }
  const sensor = connectMqttJs(pair, { clientId: 'sensor' });
  await run();
  for (const text of ['first', 'second', 'third']) sensor.publish('t', text, { qos: 1 });
  await run(12_000);
  const producers = [{ clientId: 'sensor', protocol: 'mqtt', sent: 3 }];
  expect(await show('subscription#billing#news')).toMatchObject({
    totals: { acknowledged: 3 },
    clients: { producers },
  });
  const hung = { unacknowledged: 2, stall: { cause: 'notAcknowledging' } };
  expect(await show('$share/g/t')).toMatchObject({
    ...hung,
    clients: { consumers: [{ clientId: 'worker', acknowledged: 1 }] },
  });
  const session = sessionFlowOf(required(pair.server.broker.sessionOf('panel'), 'a session'), now());
  expect(session).toMatchObject({
    ...hung,
    acknowledged: 1,
    lastAcknowledgedAt: expect.any(Number) as number,
  });
  expect((await list({})).matches).toBe(1);
});

test('lists are sorted, filtered and limited', async () => {
  const { send, receive, list, now } = await start();
  receive({ source: 'ORDERS.A' });
  for (const [to, count] of Object.entries({ 'ORDERS.A': 9, 'ORDERS.B': 1, 'OLD.ORDERS': 2 }))
    await send(count, { to });
  const names = async (query: Record<string, string>) =>
    (await list(query)).queues.map(({ name }) => name).join(' ');
  expect(await names({ sort: 'age', search: 'orders' })).toBe('ORDERS.B OLD.ORDERS ORDERS.A');
  expect(await names({ search: 'ORDERS.*', stalled: 'yes' })).toBe('ORDERS.B');
  const { queues, matches } = await list({ sort: 'worst', limit: '1' });
  expect([matches, ...queueTable(queues, now())]).toEqual([
    3,
    'queue       ready  unacked  delayed  dead  oldest  consumers  in/s  acked/s  redelivered/s',
    'OLD.ORDERS      2        0        0     0     1 s          0   0.5        0              0  no consumer; created on first use',
  ]);
  await expect(list({ sort: 'size' })).rejects.toThrow(/one of name, worst/);
});

test('a deep queue that is not moving is worse than many with a dead letter or an old message', () => {
  const stall = { cause: 'noConsumer', why: '', todo: '' } as const;
  const others = Array.from({ length: 9 }, (_, n) => ({
    ...ORDERS,
    messages: 3,
    deadLetters: n,
    oldestAt: 0,
    stall,
  }));
  const deep = { ...ORDERS, name: 'deep', messages: 5_000, oldestAt: 1e9, stall };
  expect(worstQueues([...others, deep], 1, 1e9)).toEqual([deep]);
});
