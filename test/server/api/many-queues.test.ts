/** Looking at a server is cheap, however many queues it has. Source: docs/reference/limits.md, "Status and monitoring". */
import { expect, onTestFinished, test, vi } from 'vitest';
import { AdminClient, HEALTH_ENDPOINTS, jsonLine, openAdmin } from '../../../src/admin/index.ts';
import { countText, turnsOf } from '../../../src/base/index.ts';
import { queueLines } from '../../../src/cli/status/queue-lines.ts';
import { adviceFor } from '../../../src/core/verdict/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import { openAdminPorts } from '../../../src/server/admin.ts';
import { neededReportsOf } from '../../../src/server/api/declared-queues.ts';
import type { ServerContext } from '../../../src/server/context.ts';
import { DeclaredQueueMonitor } from '../../../src/server/monitoring/declared-queue-monitor.ts';
import { WorstQueues } from '../../../src/server/monitoring/worst-queues.ts';
import { QueueMeter } from '../../../src/server/queues/queue-meter.ts';
import { PairStatusFeed } from '../../../src/server/web/pair-status-feed.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { adminOptions, SECRET } from '../../support/admin-options.ts';
import { ORDERS } from '../../support/samples/forward-status.ts';
import { active, passive } from '../../support/samples/server-status.ts';
import type { ServerStatus, QueueReport, PairOverview } from '../../../src/reports/index.ts';
import { EndpointHarness } from './endpoint-harness.ts';
import { queueOperator, TERMS } from './queue-operator.ts';
import { guard } from '../../support/strict-guard.ts';

/** The last 150 have dead letters, and the very last is full. */
const QUEUES: readonly QueueReport[] = Array.from({ length: 3_000 }, (_, n) => ({
  ...ORDERS,
  ...{ name: String(n), fill: n === 2_999 ? 1 : 0, deadLetters: n >= 2_850 ? 1 : 0 },
}));
const brief = (status: ServerStatus): ServerStatus => ({
  ...status,
  ...{ queues: QUEUES.slice(0, 100), moreQueues: { count: 2_900, problems: 0 } },
});

/** A clock with a background budget of 100 steps. `count` counts work, and `most` is the most of it in one turn. */
function countedTurns() {
  const clock = new SimClock();
  turnsOf(clock).scale = 0.05;
  const work = { total: 0, most: 0, inTurn: 0 };
  const soon = clock.soon.bind(clock);
  vi.spyOn(clock, 'soon').mockImplementation((action) => soon(() => ((work.inTurn = 0), action())));
  const count = (): void => {
    work.total += 1;
    work.most = Math.max(work.most, (work.inTurn += 1));
  };
  function* counted<T>(items: readonly T[]): Generator<T> {
    for (const item of items) yield (count(), item);
  }
  return { clock, work, count, counted };
}

test('health checks of the pair use nothing of the server but the state of the pair', async () => {
  const { host, port, tls, certificate, log } = adminOptions({});
  const profile = {
    admin: { host, port, tls },
    pair: { secret: SECRET },
    web: { port: 0 },
    mqtt: {},
    repositories: {},
    amqp: {},
  };
  const parts = { profile, log, clock: new SystemClock(), status: { current: () => active } };
  const used = new Set<unknown>();
  const server = new Proxy(
    { ...parts, certificates: [{ current: { usual: certificate() } }] },
    { get: (target, key): unknown => (used.add(key), Reflect.get(target, key)) },
  );
  const [admin] = await openAdminPorts(server as unknown as ServerContext);
  onTestFinished(() => admin?.close());
  used.clear();
  for (const path of Object.keys(HEALTH_ENDPOINTS).filter((one) => one !== '/health/problems'))
    expect(await (await fetch(`http://${host}:${admin?.port}${path}`)).text()).toBe('yes\n');
  expect([...used]).toEqual(['status']);
});

test('the list of queues is complete, is made in slices, and omits a queue that is deleted meanwhile', async () => {
  const former = Object.fromEntries(QUEUES.slice(0, 1_000).map(({ name }) => [name, TERMS]));
  const { broker, profile, replication, commit, resolver } = await queueOperator({ former });
  const { clock, work, count } = countedTurns();
  vi.spyOn(broker.queues, 'readersOf').mockImplementation(() => (count(), []));
  const api = new EndpointHarness({ broker, profile, clock, resolver, replication });
  const answer = api.request('GET /declared-queues', {});
  commit({ type: 'endQueue', name: '999' });
  await clock.run(1_000);
  expect((await answer).queues.map(({ name }) => name)).toEqual(Object.keys(former).sort().slice(0, -1));
  expect(work.most).toBe(100);
  const one = api.request('GET /declared-queues', { name: '7', only: 'yes' });
  await clock.run(1_000);
  expect((await one).queues).toMatchObject([{ name: '7' }]);
  work.total = 0;
  const found = api.request('GET /declared-queues', { search: '77*' });
  await clock.run(1_000);
  expect([(await found).matches, work.total]).toEqual([11, 11]);
});

test('queues are sampled in slices, and those that have never had a message are skipped', async () => {
  const former = Object.fromEntries(QUEUES.slice(0, 400).map(({ name }) => [name, TERMS]));
  const { broker, server, send } = await queueOperator({ former });
  for (const name of Object.keys(former).slice(0, 300)) send(name, ['a']);
  const { clock, work, count } = countedTurns();
  const meter = new QueueMeter({ broker, guard, clock, connections: server.connections });
  vi.spyOn(meter.history, 'add').mockImplementation((name) => void (name !== '' && count()));
  meter.update(true);
  await clock.run(6_000);
  expect(work.total).toBe(300);
  expect(work.most).toBeLessThanOrEqual(100);
});

test('the monitor checks the queues in slices, and reports each that needs it', async () => {
  const { clock, work, counted } = countedTurns();
  const emit = vi.fn((event) => ({ ...event, at: 0, server: 'primary' }));
  new DeclaredQueueMonitor({
    guard,
    ...{ clock, queues: () => counted(QUEUES), recorder: { emit, inherit: () => undefined } },
    ...{ triggers: () => ({}), pairTime: () => 0 },
    metadata: { read: () => null, write: () => undefined },
  }).update(true);
  await clock.run(15_000);
  expect([work.total, work.most, emit.mock.calls.length]).toEqual([3_000, 100, 150]);
});

test('without a trigger on its numbers, the monitor makes a report only of a queue that needs attention', async () => {
  const former = Object.fromEntries(QUEUES.slice(0, 50).map(({ name }) => [name, TERMS]));
  const { broker, profile, drops, send, fail, commit } = await queueOperator({ former });
  for (const name of Object.keys(former)) send(name, name === '7' ? ['a', 'b', 'c'] : ['a']);
  fail('8', 0);
  const [clock, flowOf] = [new SimClock(), vi.fn(() => null)];
  const emit = vi.fn((event) => ({ ...event, at: 0, server: 'primary' }));
  new DeclaredQueueMonitor({
    ...{
      guard,
      clock,
      recorder: { emit, inherit: () => undefined },
      triggers: () => ({}),
      pairTime: () => 0,
    },
    queues: (needsReport) => neededReportsOf({ broker, profile, drops, queueMeter: { flowOf } }, needsReport),
    metadata: { read: () => null, write: () => undefined },
  }).update(true);
  await clock.run(15_000);
  expect(flowOf).toHaveBeenCalledTimes(2);
  commit({ type: 'purgeQueue', queue: broker.queues.get('7')?.opId });
  await clock.run(10_000);
  expect(emit.mock.calls.map(([{ fields }]) => `${fields.queue} ${fields.present}`)).toEqual([
    '7 full',
    '8 well',
    '7 well',
  ]);
});

test('a brief status has the worst queues and counts the others, without checking all each time', async () => {
  const { clock, work, counted } = countedTurns();
  const worst = new WorstQueues({
    ...{ clock, pairTime: () => 0, isActive: () => true, names: () => QUEUES.map(({ name }) => name) },
    reports: (names) => counted(names.flatMap((name) => QUEUES[Number(name)] ?? [])),
  });
  worst.current();
  await clock.run(1_000);
  const listed = worst.current();
  expect([listed.queues[0]?.name, listed.moreQueues?.count, work.total, work.most]).toEqual([
    '2999',
    2_900,
    3_200,
    200,
  ]);
  const advice = (more: Partial<ServerStatus>) =>
    adviceFor({
      primary: { ...active, ...more },
      secondary: null,
      now: 0,
      verdict: { word: 'PROTECTED', todo: '' },
    });
  // A brief status does not say which problems the others have.
  const whole = advice({ queues: QUEUES });
  const [worstLine, shared = ''] = whole.problems;
  expect(advice(listed)).toEqual({
    ...whole,
    problems: [worstLine, shared.replace('148 more', '98 more'), 'And 50 more.'],
  });
});

test('the numbers of a long list share one formatter', () => {
  const [single, made] = [vi.spyOn(Number.prototype, 'toLocaleString'), vi.spyOn(Intl, 'NumberFormat')];
  onTestFinished(() => void [single, made].map((spy) => spy.mockRestore()));
  expect([0, 0.25, 12_000, -1_234_567].map(countText)).toEqual(['0', '0.25', '12,000', '-1,234,567']);
  expect(single.mock.calls.length + made.mock.calls.length).toBeLessThanOrEqual(1);
});

test('the text of the status names the worst ten', () => {
  const lines = queueLines({ queues: QUEUES });
  expect(lines.slice(0, 2).map((line) => line.slice(0, 4))).toEqual(['2999', '2850']);
  expect(lines.slice(10)).toEqual(['2,990 more queues: see lockstep queue list']);
});

test('the text of the status gives a reason once for the queues that share it', () => {
  const stall = { cause: 'noConsumer', why: 'no consumer is connected', todo: 'start it' } as const;
  const queues = ['a', 'b', 'c'].map((name) => ({ ...ORDERS, name, stall }));
  const lines = queueLines({ queues });
  expect(lines.map((line) => line.includes(stall.why))).toEqual([false, false, false, true]);
  expect(lines[3]).toMatch(/^in the 3 queues above, no consumer/);
  expect(queueLines({ queues: queues.slice(0, 1) })).toEqual([expect.stringContaining(stall.why)]);
});

test('long JSON is encoded in slices, to the same text', () => {
  const value = {
    a: undefined,
    'b"': { at: new Date(0), list: QUEUES, none: null },
    c: [...Array(101)],
    d: 'ü',
  };
  const work = jsonLine(value);
  let [step, slices] = [work.next(), 0];
  for (; step.done !== true; step = work.next()) slices += 1;
  expect([Buffer.concat(step.value).toString() === `${JSON.stringify(value)}\n`, slices]).toEqual([true, 32]);
});

test('a command gets all queues with a second request, and the proxy passes them on unparsed', async () => {
  const whole = { ...active, queues: QUEUES };
  const options = adminOptions({
    'GET /status': (_, { query }) => (query.has('queues') ? brief(active) : whole),
  });
  const { port, close } = await openAdmin(options);
  onTestFinished(close);
  const client = new AdminClient({ host: options.host, port, secret: SECRET });
  const first = await client.status(10_000);
  expect([first, await client.withAllQueues(first)]).toEqual([brief(active), whole]);
  const passed = await client.proxy({ method: 'GET', path: '/status', query: {}, isText: false }, null);
  expect(String(passed) === `${JSON.stringify(whole)}\n`).toBe(true);
});

test.each([
  { hasAllQueues: false, length: 100, lists: 0 },
  { hasAllQueues: true, length: 3_000, lists: 2 },
])(
  'three lines of the feed with $length queues take $lists lists',
  async ({ hasAllQueues, length, lists }) => {
    const clock = new SimClock();
    const allQueues = vi.fn(async () => QUEUES);
    const page = new PairStatusFeed({
      ...{ server: 'primary', name: 'plant', otherPage: null, conditions: () => [], clock, allQueues },
      ...{ own: () => brief(active), other: async () => brief(passive) },
    }).subscribe(hasAllQueues);
    const pieces: Uint8Array[] = [];
    const read = (async () => {
      for await (const piece of page?.bytes ?? []) pieces.push(piece);
    })();
    await clock.run(2_500);
    page?.close();
    await read;
    const pairs = Buffer.concat(pieces)
      .toString()
      .trim()
      .split('\n')
      .map((line) => (JSON.parse(line) as { pair: PairOverview }).pair);
    expect(
      pairs.flatMap(({ primary, secondary }) => [primary?.queues?.length, secondary?.queues?.length]),
    ).toEqual(Array(6).fill(length));
    expect(allQueues).toHaveBeenCalledTimes(lists);
  },
);
