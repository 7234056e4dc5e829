/**
 * AMQP forwards between simulated pairs.
 *
 * @module-tag integration
 */
import rhea from 'rhea';
import { expect, test, vi } from 'vitest';
import { decodeOps } from '../../../../src/core/broker/index.ts';
import { textMessage, type AmqpPair, type FrameClient } from '../../../support/memory/amqp-pair.ts';
import {
  adminOf,
  bodiesIn,
  fetchesFrom,
  messagesIn,
  orders,
  reasonsIn,
  sendsTo,
  Sites,
  statusOf,
} from './amqp-sites.ts';

const large = (bytes: number): string => 'large'.padEnd(bytes, '.');

async function consumer(pair: AmqpPair): Promise<FrameClient> {
  const client = await pair.connect();
  client.onMessage = ({ id }) => client.dispose(id);
  await client.consume('Q');
  return client;
}

test.each(['sent', 'fetched'])(
  'a message that is %s keeps its bytes, and the rest of its times',
  async (how) => {
    const sites = new Sites();
    const branch = await sites.pair('branch', how === 'sent' ? { forward: sendsTo('office') } : {});
    const fields = {
      ...{ priority: 7, ttl: 60_000, message_id: 'ID:1', group_id: 'g', user_id: 'ann', to: 'queue://Q' },
      message_annotations: { 'x-opt-delivery-delay': 500 },
      application_properties: { amount: rhea.types.wrap_short(3), _AMQ_DUPL_ID: 'a' },
    };
    await branch.fill('Q', textMessage(large(100_000), fields));
    const [sent] = messagesIn(branch);
    const office = await sites.pair('office', how === 'sent' ? {} : { forward: fetchesFrom('branch') });
    await sites.until(() => branch.lengthOf('Q') === 0);
    const [arrived] = messagesIn(office);
    expect(Buffer.from(arrived?.payload ?? []).equals(sent?.payload ?? Buffer.of(0))).toBe(true);
    expect(arrived?.header).toEqual({ ...sent?.header, deliverAt: null });
    expect(Math.abs((arrived?.expiresAt ?? 0) - (sent?.expiresAt ?? Infinity))).toBeLessThan(50);
    await office.fill('Q', textMessage('the same ID', fields));
    expect(office.lengthOf('Q')).toBe(2);
  },
);

test('messages whose outcomes were lost arrive once, although both pairs fail over', async () => {
  const sites = new Sites();
  const branch = await sites.pair('branch', { forward: sendsTo('office') });
  await branch.fill('Q', ...orders(100));
  const office = await sites.pair('office');
  for (const [pair, count] of [
    [branch, 10],
    [office, 40],
  ] as const) {
    await sites.until(() => (office.lengthOf('Q') ?? 0) > count);
    sites.losesAnswers = true;
    await pair.run(500);
    expect((branch.lengthOf('Q') ?? 0) + (office.lengthOf('Q') ?? 0)).toBeGreaterThan(100);
    sites.losesAnswers = false;
    await pair.takeOver('crash');
  }
  await sites.until(() => branch.lengthOf('Q') === 0);
  expect(bodiesIn(office)).toEqual(orders(100));
});

test.each([
  ['sent', { sizeMax: 2_000 }],
  ['sent', { messagesMax: 10, whenFull: 'dropOldest' }],
  ['fetched', { sizeMax: 2_000 }],
  ['fetched', { messagesMax: 10, whenFull: 'dropOldest' }],
] as const)('messages that are %s wait in order for a queue with %o', async (how, limits) => {
  const sites = new Sites();
  const office = await sites.pair('office', {
    limits,
    ...(how === 'sent' ? {} : { forward: fetchesFrom('branch') }),
  });
  const branch = await sites.pair('branch', how === 'sent' ? { forward: sendsTo('office') } : {});
  // The small ones would still fit.
  const sent = orders(40).map((text, n) => text.padEnd(n % 10 === 9 ? 1_500 : 0));
  await branch.fill('Q', ...sent);
  await sites.until(() => statusOf(how === 'sent' ? branch : office).includes('is full'));
  const client = await consumer(office);
  await sites.until(() => branch.lengthOf('Q') === 0 && office.lengthOf('Q') === 0);
  expect(client.bodies).toEqual(sent);
  expect(statusOf(how === 'sent' ? branch : office)).not.toContain('full');
});

test.each(['sent', 'fetched'])('messages that are too large to be %s become dead letters', async (how) => {
  const sites = new Sites();
  const limited = { limits: { sizeMax: 3_000 }, amqp: { messageSizeMax: 5_000 } };
  const branch = await sites.pair('branch', how === 'sent' ? { forward: sendsTo('office') } : {});
  await branch.fill('Q', ...orders(8), large(4_000), 'a', large(6_000), 'b', large(4_000));
  const office = await sites.pair('office', {
    ...limited,
    ...(how === 'sent' ? {} : { forward: fetchesFrom('branch') }),
  });
  await sites.until(() => branch.lengthOf('Q') === 0);
  expect(bodiesIn(office)).toEqual([...orders(8), 'a', 'b']);
  expect(reasonsIn(how === 'sent' ? branch : office).match(/larger than/g)).toHaveLength(3);
});

test('fetched dead letters stop at their share of the disk, and go on when there is space', async () => {
  const sites = new Sites();
  const branch = await sites.pair('branch');
  const office = await sites.pair('office', { limits: { sizeMax: 3_000 }, forward: fetchesFrom('branch') });
  const limitDisks = async (bytes: number): Promise<void> => {
    for (const { disk } of [office.primary, office.secondary]) disk.limitSpace(bytes);
    await office.run(4_000);
  };
  await limitDisks(4_000_000);
  for (let round = 0; round < 30; round += 1)
    await branch.fill('Q', ...Array.from({ length: 20 }, () => large(4_000)));
  await office.run(10_000);
  expect(office.lengthOf('DLQ.Q')).toBeLessThan(400);
  expect(statusOf(office)).toContain('here is full');
  await limitDisks(40_000_000);
  await sites.until(() => office.lengthOf('DLQ.Q') === 600 && branch.lengthOf('Q') === 0);
});

test.each([
  ['both send', sendsTo('b'), sendsTo('a')],
  ['both fetch', fetchesFrom('b'), fetchesFrom('a')],
  ['one sends and fetches', { ...sendsTo('b'), ...fetchesFrom('b') }, null],
])('if %s, a message that loops becomes a dead letter, and can be returned', async (_, first, second) => {
  const sites = new Sites();
  const a = await sites.pair('a', { forward: first });
  const b = await sites.pair('b', second === null ? {} : { forward: second });
  await a.fill('Q', 'round');
  await sites.until(() => (reasonsIn(a) + reasonsIn(b)).includes('loop'));
  const [here, there] = reasonsIn(a) === '' ? [b, a] : [a, b];
  const arrivals = (): number => there.server.broker.queues.get('Q')?.queue.next ?? 0;
  const before = arrivals();
  await sites.finish(here.server.queueMessages.change({ type: 'move', to: 'Q' }, { queue: 'DLQ.Q' }).step());
  await sites.until(() => (reasonsIn(a) + reasonsIn(b)).includes('loop'));
  expect(arrivals()).toBe(before + 1);
});

test('a program can send a received message through the same forward again', async () => {
  const sites = new Sites();
  const office = await sites.pair('office');
  const branch = await sites.pair('branch', { forward: sendsTo('office') });
  const client = await consumer(office);
  await branch.fill('Q', textMessage('again', { message_id: 'ID:1' }));
  await branch.fill('Q', client.received[0]?.message ?? {});
  expect(client.bodies).toEqual(['again', 'again']);
});

test('topics go to their mapped topics, and a test does not disturb the forward', async () => {
  const sites = new Sites();
  const office = await sites.pair('office');
  const branch = await sites.pair('branch', {
    forward: { ...sendsTo('office'), from: ['plant/#'], topic: 'north/{{topic}}' },
  });
  const client = await office.connect();
  await client.consume('topic://north/plant/+');
  expect(await sites.finish(adminOf(branch).testConnection('far'))).toEqual({ kind: 'works', warnings: [] });
  (await branch.client().connect()).publish('mqtt', 'plant/1');
  await branch.fill('topic://plant/2', 'amqp');
  expect(client.bodies).toMatchObject([{ content: Buffer.from('mqtt') }, 'amqp']);
  expect(sites.streams).toHaveLength(2);
});

test('one connection lasts through a quiet time, and through a large message on a slow line', async () => {
  const sites = new Sites();
  const office = await sites.pair('office', { amqp: { idleTimeout: 500 } });
  const branch = await sites.pair('branch', { forward: { ...sendsTo('office'), ackTimeout: 2_000 } });
  await branch.run(5_000);
  for (const stream of sites.streams) stream.speed = 20;
  await branch.fill('Q', large(150_000));
  await sites.until(() => branch.lengthOf('Q') === 0);
  expect([office.lengthOf('Q'), sites.streams.length]).toEqual([1, 1]);
});

test('a message expires while the other pair gives no credit', async () => {
  const sites = new Sites();
  const office = await sites.pair('office', { limits: { messagesMax: 1 } });
  await office.fill('Q', 'first');
  const branch = await sites.pair('branch', { forward: sendsTo('office') });
  await branch.fill('Q', textMessage('short', { ttl: 1_000 }), 'long');
  await sites.until(() => statusOf(branch).includes('no credit'));
  expect(bodiesIn(branch)).toEqual(['long']);
});

test("a large message to a topic empties a subscriber's queue in small operations", async () => {
  const sites = new Sites();
  const office = await sites.pair('office', {
    limits: { from: ['t'], sizeMax: 30_000, whenFull: 'dropOldest' },
  });
  const branch = await sites.pair('branch', {
    forward: { ...sendsTo('office'), amqp: { address: 'topic://t' } },
  });
  await office.fill('topic://t', ...orders(400));
  office.server.turns.scale = 0.05;
  const apply = vi.spyOn(office.server.broker, 'apply');
  await branch.fill('Q', large(29_800));
  await sites.until(() => branch.lengthOf('Q') === 0);
  const types = apply.mock.calls.flatMap(([body]) => Array.from(decodeOps(body), ({ type }) => type));
  expect(types.filter((type) => type === 'settleShared').length).toBeGreaterThan(5);
  expect(types.filter((type) => type === 'submit')).toHaveLength(1);
});

test('a topic that the other pair forbids is set aside, and a cut meanwhile loses nothing', async () => {
  const sites = new Sites();
  const office = await sites.pair('office', { limits: { from: ['plant/#'] } });
  const rule = { effect: 'allow', who: '*', action: 'both', filter: 'plant/pump', clientId: null } as const;
  await office.commit({ type: 'access', change: { type: 'addRule', rule } });
  const branch = await sites.pair('branch', { forward: { ...sendsTo('office'), from: ['plant/#'] } });
  await sites.until(() => statusOf(branch).includes('"runs"'));
  await sites.finish(adminOf(branch).pause('far', 'ann', ''));
  await branch.fill('topic://plant/valve', 'bad');
  await branch.fill('topic://plant/pump', ...orders(5));
  await branch.fill('topic://plant/valve', 'bad');
  await branch.fill('topic://plant/pump', 'a', 'b');
  void adminOf(branch).resume('far');
  vi.spyOn(sites, 'losesAnswers', 'get').mockImplementation(() => office.lengthOf('Q') === 1);
  await sites.until(() => office.lengthOf('Q') === 1);
  vi.restoreAllMocks();
  sites.streams.at(-1)?.destroy();
  await sites.until(() => adminOf(branch).list()[0]?.waiting === 0);
  expect([[...new Set(bodiesIn(office))], bodiesIn(branch, 'DLQ.forward/far')]).toEqual([
    [...orders(5), 'a', 'b'],
    ['bad', 'bad'],
  ]);
});
