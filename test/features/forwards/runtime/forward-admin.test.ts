/** What operators see and do with forwards. */
import { expect, test } from 'vitest';
import { REASON } from '../../../../src/core/mqtt/index.ts';
import type { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { forwardHarness, MINUTE_MS, numbered, publishAll } from './forward-harness.ts';

/** Lets time pass until the promise resolves. */
async function now<T>(clock: SimClock, promise: Promise<T>): Promise<T> {
  let isDone = false;
  void promise.then(() => (isDone = true));
  expect(await clock.runUntil(() => isDone, 10_000)).toBe(true);
  return promise;
}

test('a paused forward keeps its messages, also after a takeover, until it is resumed', async () => {
  const { clock, remote, pair } = await forwardHarness();
  await clock.run(1_000);
  expect(await now(clock, pair.admin.pause('far', 'ann', 'works on the line'))).toBeNull();
  publishAll(pair, numbered(5));
  await clock.run(MINUTE_MS);
  await pair.failOver();
  await clock.run(MINUTE_MS);
  expect(pair.admin.list()).toMatchObject([
    { state: 'paused', why: 'paused by ann: works on the line', waiting: 5 },
  ]);
  expect(remote.published).toEqual([]);
  await now(clock, pair.admin.resume('far'));
  await clock.run(1_000);
  expect([remote.published, pair.admin.list()[0]?.state]).toEqual([numbered(5), 'runs']);
});

test('the oldest messages are skipped, and sent again later', async () => {
  const { clock, remote, pair } = await forwardHarness(
    {},
    (destination) => (destination.isReachable = false),
  );
  publishAll(pair, numbered(1_500));
  await clock.run(MINUTE_MS);
  const before = pair.serving.connections.now();
  publishAll(pair, numbered(1_000, 1_500));
  await clock.run(1_000);
  expect(await now(clock, pair.skip('far', { until: before }))).toEqual({
    messages: 1_500,
    isFull: false,
  });
  expect(await now(clock, pair.skip('far', { count: 500 }))).toMatchObject({ messages: 500 });
  remote.isReachable = true;
  await clock.run(2 * MINUTE_MS);
  expect(remote.published).toEqual(numbered(500, 2_000));
  expect(await now(clock, pair.returnDeadLetters())).toBe(2_000);
  await clock.run(MINUTE_MS);
  expect([remote.published.slice(500), pair.aside()]).toEqual([numbered(2_000), []]);
});

test.each(['1', '2'] as const)(
  'messages in the middle are skipped while others are in flight, and the rest arrives in order with QoS %s',
  async (qos) => {
    const { clock, remote, pair } = await forwardHarness({
      mqtt: { qos },
      inFlightMax: 20,
      isInFlightMaxSet: true,
    });
    await clock.run(1_000);
    remote.ackDelayMs = 2_000;
    const all = numbered(100);
    publishAll(pair, all);
    await clock.run(100);
    expect(await now(clock, pair.skip('far', { text: '7', from: 10, count: 3 }))).toMatchObject({
      messages: 3,
    });
    expect(await now(clock, pair.skip('far', { numbers: [99, 27] }))).toMatchObject({
      messages: 1,
      missing: [27],
    });
    const skipped = [17, 27, 37, 99].map((n) => all[n]);
    await pair.failOver();
    await clock.run(2 * MINUTE_MS);
    expect([pair.aside(), pair.waiting()]).toEqual([skipped, 0]);
    const arrived = qos === '2' ? remote.published : [...new Set(remote.published)];
    expect(arrived).toEqual(all.filter((one) => !skipped.includes(one)));
  },
);

test(
  'after a long skip in the middle, two messages with the same packet ID both arrive once',
  { tags: ['slow'] },
  async () => {
    const { clock, remote, pair } = await forwardHarness(
      { mqtt: { qos: '2' } },
      (far) => (far.isReachable = false),
    );
    publishAll(pair, numbered(65_560));
    await clock.run(1_000);
    await now(clock, pair.skip('far', { from: 10, before: 65_540 }));
    [remote.isReachable, remote.ackDelayMs] = [true, 100];
    await clock.run(2 * MINUTE_MS);
    expect(remote.published).toEqual([...numbered(10), ...numbered(20, 65_540)]);
  },
);

test('a skip that is stopped counts what it has set aside, and the forward goes on', async () => {
  const { clock, remote, pair } = await forwardHarness({}, (far) => (far.isReachable = false));
  publishAll(pair, numbered(3_000));
  await clock.run(1_000);
  const { messages } = await now(
    clock,
    pair.skip('far', { count: 3_000 }, { mayContinue: () => pair.waiting() === 3_000 }),
  );
  remote.isReachable = true;
  await clock.run(2 * MINUTE_MS);
  expect(messages).toBeLessThan(3_000);
  expect([pair.aside(), remote.published]).toEqual([
    numbered(messages),
    numbered(3_000 - messages, messages),
  ]);
});

test('refused messages that are sent again and refused again are set aside once more', async () => {
  const { clock, remote, pair } = await forwardHarness();
  remote.onPublish = ({ topic }) => (topic === 'plant/bad' ? REASON.notAuthorized : REASON.success);
  publishAll(pair, ['plant/bad=x', ...numbered(2)]);
  await clock.run(1_000);
  expect(await now(clock, pair.returnDeadLetters())).toBe(1);
  publishAll(pair, numbered(2, 2));
  await clock.run(1_000);
  expect([pair.aside(), pair.waiting()]).toEqual([['plant/bad=x'], 0]);
});

test('a forward that is not in the profile any more keeps its messages until an operator ends it', async () => {
  const { clock, remote, pair } = await forwardHarness(
    {},
    (destination) => (destination.isReachable = false),
  );
  publishAll(pair, numbered(3));
  await clock.run(1_000);
  expect(await now(clock, pair.admin.end('far'))).toContain('is in the profile');
  await pair.change({});
  expect(pair.admin.list()).toMatchObject([{ name: 'far', state: 'leftOver', waiting: 3 }]);
  expect(await now(clock, pair.standbyAdmin().end('far'))).toBe('this server is not active');
  expect(await now(clock, pair.admin.end('far'))).toBeNull();
  expect(pair.admin.list()).toEqual([]);
  expect(await now(clock, pair.admin.end('far'))).toBe('there is no forward far');
  expect(remote.published).toEqual([]);
});

test('a try finds out whether the broker accepts this pair, and disturbs nothing', async () => {
  const { clock, remote, pair } = await forwardHarness();
  await clock.run(1_000);
  expect(await now(clock, pair.admin.testConnection('far'))).toEqual({ kind: 'works', warnings: [] });
  remote.connack = REASON.notAuthorized;
  expect(await now(clock, pair.admin.testConnection('far'))).toMatchObject({ kind: 'setUp' });
  remote.isReachable = false;
  expect(await now(clock, pair.admin.testConnection('far'))).toMatchObject({ kind: 'later' });
  await clock.run(2 * MINUTE_MS);
  publishAll(pair, numbered(3));
  await clock.run(1_000);
  expect(remote.published).toEqual(numbered(3));
});

test('messages that are too old are dropped, however many there are', async () => {
  const { clock, remote, pair } = await forwardHarness({ limits: { ageMax: MINUTE_MS } }, (destination) => {
    destination.isReachable = false;
  });
  publishAll(pair, numbered(5_000));
  await clock.run(2 * MINUTE_MS);
  expect([pair.waiting(), pair.admin.list()[0]?.dropped]).toEqual([0, 5_000]);
  publishAll(pair, numbered(3));
  remote.isReachable = true;
  await clock.run(MINUTE_MS);
  expect(remote.published).toEqual(numbered(3));
});

test('a forward waits until the last of two skips has ended', async () => {
  const { clock, remote, pair } = await forwardHarness();
  await clock.run(1_000);
  const [first, second] = [pair.admin.holdBacklog('far'), pair.admin.holdBacklog('far')];
  publishAll(pair, numbered(2));
  first?.release();
  await clock.run(MINUTE_MS);
  expect(remote.published).toEqual([]);
  second?.release();
  await clock.run(MINUTE_MS);
  expect(remote.published).toEqual(numbered(2));
});
