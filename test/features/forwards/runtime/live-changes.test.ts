/**
 * Forwards that are added, changed and removed while the servers run. Source: docs/features/forwards.md.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import type { BatchDestination } from '../../../../src/features/forwards/ports.ts';
import { SimRemoteBroker } from '../../../../src/verify/simulator/forwards/sim-remote-broker.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { MINUTE_MS, numbered, publishAll } from './forward-harness.ts';
import { MemoryPair, type MemoryPairDeps } from './memory-pair.ts';

type Forwards = MemoryPairDeps['forwards'];

const to = (address: string, more: Forwards[string] = {}): Forwards[string] => ({
  from: ['plant/#'],
  to: [address],
  ...more,
});
const QOS2 = { mqtt: { qos: '2' } } as const;

/** The host `a`, which is also called `alias`, and the host `b` are brokers. HTTP requests take 100 ms. */
async function site(forwards: Forwards) {
  const clock = new SimClock();
  const [a, b] = [new SimRemoteBroker(clock), new SimRemoteBroker(clock)];
  const posted: string[] = [];
  const service: BatchDestination = {
    open: async () => ({ kind: 'open', through: null, refused: [] }),
    put: async (batch) => {
      posted.push(...batch.map(({ mapped, payload }) => `${mapped}=${Buffer.from(payload).toString()}`));
      await new Promise<void>((resolve) => clock.after(100, resolve));
      return { kind: 'taken' };
    },
    test: async () => ({ kind: 'works', warnings: [] }),
    close: async () => undefined,
  };
  const pair = await MemoryPair.begin({
    ...{ clock, forwards },
    dial: (target, events) => (target.address === 'mqtt://b' ? b : a).dial(target, events),
    forwarding: {
      batchDestination: () => service,
    },
  });
  await clock.run(1_000);
  const until = async <T>(work: Promise<T>): Promise<T> => {
    let isDone = false;
    void work.then(() => (isDone = true));
    expect(await clock.runUntil(() => isDone, 10_000)).toBe(true);
    return work;
  };
  const apply = (next: Forwards): Promise<void> => until(pair.apply(next));
  const releasing = (): number | undefined => pair.forwards.running.get('far')?.reader.qos2.releasing.size;
  return { clock, pair, a, b, posted, until, apply, releasing };
}

test('a pair without forwards gets its first one, and a second one does not interrupt it', async () => {
  const { clock, pair, a, b, apply } = await site({});
  await apply({ far: to('mqtt://a') });
  publishAll(pair, numbered(3));
  await clock.run(1_000);
  const connects = a.connects.length;
  await apply({ far: to('mqtt://a'), near: to('mqtt://b') });
  publishAll(pair, numbered(2, 3));
  await clock.run(1_000);
  expect([a.published, b.published, a.connects.length]).toEqual([numbered(5), numbered(2, 3), connects]);
  expect(pair.admin.list()).toMatchObject([
    { name: 'far', state: 'runs', sent: 5 },
    { name: 'near', state: 'runs', sent: 2 },
  ]);
});

test('the first forward of a running pair drops expired messages while it is not connected', async () => {
  const { clock, pair, a, apply } = await site({});
  a.isReachable = false;
  await apply({ far: to('mqtt://a') });
  pair.publish('plant/a', 'old', { expiresAt: pair.serving.connections.now() + 1_000 });
  await clock.run(5_000);
  expect(pair.admin.list()).toMatchObject([{ waiting: 0, dropped: 1 }]);
});

const DESTINATIONS = {
  'QoS 1': to('mqtt://a'),
  'QoS 2': to('mqtt://a', QOS2),
  'another broker': to('mqtt://b', QOS2),
  HTTP: to('http://service', { inFlightMax: 10, isInFlightMaxSet: true }),
};

for (const [before, old] of Object.entries(DESTINATIONS))
  test.each(Object.entries(DESTINATIONS))(
    `a change from ${before} to %s with messages in flight delivers each once, even while the server is throttling`,
    async (_, next) => {
      const { clock, pair, a, b, posted, until, releasing } = await site({ far: old });
      a.ackDelayMs = b.ackDelayMs = 100;
      publishAll(pair, numbered(300));
      await clock.run(250);
      pair.serving.proposals.isDiskBehind = true;
      const applied = pair.apply({ far: { ...next, topic: 'new/{{topic}}' } });
      await clock.run(500);
      pair.serving.proposals.isDiskBehind = false;
      pair.serving.connections.checkBackpressure();
      await until(applied);
      await clock.run(MINUTE_MS);
      const all = [...a.published, ...b.published, ...posted];
      const early = all.filter((text) => !text.startsWith('new/'));
      expect(early.length).toBeGreaterThan(0);
      expect(early).toEqual(numbered(early.length));
      expect(all.filter((text) => text.startsWith('new/'))).toEqual(
        numbered(300 - early.length, early.length, 'new/plant/a'),
      );
      expect([a.unreleased, b.unreleased, releasing(), pair.log]).toEqual([0, 0, 0, []]);
      expect(pair.admin.list()).toMatchObject([{ state: 'runs', waiting: 0, sent: 300 }]);
    },
  );

test('a destination that does not answer delays a change by five seconds, and the next one gets its messages', async () => {
  const { clock, pair, a, b, apply } = await site({ far: to('mqtt://a') });
  a.isFrozen = true;
  publishAll(pair, numbered(5));
  await clock.run(100);
  const since = clock.now();
  await apply({ far: to('mqtt://b') });
  expect(clock.now() - since).toBeLessThan(5_100);
  await clock.run(1_000);
  expect(b.published).toEqual(numbered(5));
});

/** The broker `a` has confirmed a message with QoS 2, and has not got its PUBREL. */
async function unreleasedAtA(): ReturnType<typeof site> {
  const given = await site({ far: to('mqtt://a', QOS2) });
  const { clock, pair, a, releasing } = given;
  a.breaksAtRelease = true;
  publishAll(pair, numbered(1));
  await clock.run(500);
  expect([a.unreleased, releasing()]).toEqual([1, 1]);
  return given;
}

test.each([
  ['another address', to('mqtt://alias', QOS2)],
  ['QoS 1', to('mqtt://a')],
])('with %s, the same broker still gets the last step of QoS 2', async (_, next) => {
  const { clock, pair, a, apply, releasing } = await unreleasedAtA();
  await apply({ far: next });
  a.breaksAtRelease = false;
  await clock.run(1_000);
  expect([a.published, a.unreleased, releasing()]).toEqual([numbered(1), 0, 0]);
  expect(pair.log).not.toContain('LS_FORWARD_LOST');
});

test('an address that never connects does not cost the session', async () => {
  const { clock, a, b, apply } = await unreleasedAtA();
  b.isReachable = false;
  await apply({ far: to('mqtt://b', QOS2) });
  await clock.run(MINUTE_MS);
  a.breaksAtRelease = false;
  await apply({ far: to('mqtt://a', QOS2) });
  await clock.run(1_000);
  expect([a.published, a.unreleased, a.connects.at(-1)?.isClean]).toEqual([numbered(1), 0, false]);
});

test.each([to('mqtt://b', QOS2), to('http://service')])(
  'a session that is left for $to with an open handshake is reported, and starts clean if the forward returns',
  async (next) => {
    const { clock, pair, a, apply, releasing } = await unreleasedAtA();
    await apply({ far: next });
    await clock.run(1_000);
    expect(pair.admin.list()[0]?.missing).toMatch(/session of lockstep-\S+-far at a was left .* up to 1 of/);
    expect([releasing(), a.unreleased]).toEqual([0, 1]);
    await pair.failOver();
    await clock.run(1_000);
    await apply({ far: to('mqtt://a', QOS2) });
    await clock.run(1_000);
    expect([a.unreleased, a.connects.slice(-2).map(({ isClean }) => isClean)]).toEqual([0, [true, false]]);
    expect(pair.log.filter((code) => code === 'LS_FORWARD_LOST')).toHaveLength(1);
  },
);

test('a changed forward keeps its backlog and its pause, and loses the limit for age that it had', async () => {
  const { clock, pair, b, apply, until } = await site({
    far: to('mqtt://a', { limits: { ageMax: 20_000 } }),
  });
  await until(pair.admin.pause('far', 'ann', 'new broker'));
  publishAll(pair, numbered(3));
  await apply({ far: to('mqtt://b', { from: ['office/#'] }) });
  publishAll(pair, ['plant/a=no', 'office/a=yes']);
  await clock.run(MINUTE_MS);
  expect(pair.admin.list()).toMatchObject([{ state: 'paused', waiting: 4 }]);
  await until(pair.admin.resume('far'));
  await clock.run(1_000);
  expect(b.published).toEqual([...numbered(3), 'office/a=yes']);
});

test('a pause that is committed during a change holds for the new settings', async () => {
  const { clock, pair, b, until } = await site({ far: to('mqtt://a') });
  const applied = pair.apply({ far: to('mqtt://b') });
  await until(Promise.all([applied, pair.admin.pause('far', 'ann', '')]));
  publishAll(pair, numbered(3));
  await clock.run(1_000);
  expect([b.published, pair.waiting()]).toEqual([[], 3]);
});

test('a changed forward sends none of the messages that an operator is skipping', async () => {
  const { clock, pair, a, b, until } = await site({ far: to('mqtt://a') });
  a.isFrozen = true;
  publishAll(pair, numbered(12_000));
  await clock.run(100);
  pair.commitMs = 50;
  const skipped = pair.skip('far', { count: 11_999 });
  await until(Promise.all([skipped, pair.apply({ far: to('mqtt://b') })]));
  await clock.run(2_000);
  expect(b.published).toEqual(numbered(1, 11_999));
});

test('the messages of a removed forward can be skipped before it is added again', async () => {
  const { clock, pair, a, apply, until } = await site({ far: to('mqtt://a') });
  await apply({});
  publishAll(pair, numbered(3));
  await clock.run(1_000);
  expect(await until(pair.skip('far', { count: 2 }))).toMatchObject({ messages: 2 });
  await apply({ far: to('mqtt://a') });
  await clock.run(1_000);
  expect(a.published).toEqual(numbered(1, 2));
});

test('a removed forward stops, and its queue collects until the forward is added again or ended', async () => {
  const { clock, pair, a, apply, until } = await site({ far: to('mqtt://a') });
  await apply({});
  publishAll(pair, numbered(3));
  await clock.run(MINUTE_MS);
  expect([a.published, pair.admin.list()]).toMatchObject([[], [{ state: 'leftOver', to: null, waiting: 3 }]]);
  await apply({ far: to('mqtt://a') });
  await clock.run(1_000);
  expect(a.published).toEqual(numbered(3));
  await apply({});
  publishAll(pair, ['plant/a=ended']);
  // It is added again before the end is committed.
  expect(await until(Promise.all([pair.admin.end('far'), pair.apply({ far: to('mqtt://a') })]))).toEqual([
    null,
    undefined,
  ]);
  publishAll(pair, numbered(1, 3));
  await clock.run(1_000);
  expect(a.published).toEqual(numbered(4));
});

test('a change during a drain starts nothing until the drain is ended', async () => {
  const { clock, pair, a, b, until, apply } = await site({ far: to('mqtt://a') });
  await until(pair.serving.connections.drain());
  await apply({ far: to('mqtt://b'), near: to('mqtt://b') });
  await clock.run(1_000);
  expect(b.attempts).toEqual([]);
  pair.serving.connections.undrain();
  publishAll(pair, numbered(1));
  await clock.run(1_000);
  expect([a.published, b.published]).toEqual([[], [...numbered(1), ...numbered(1)]]);
});

test.each(['a failover', 'a switchover', 'the opposite change'])(
  'QoS 2 delivers each message once if a change meets %s',
  async (what) => {
    for (const afterMs of [0, 1, 2, 50, 150]) {
      const { clock, pair, a, until } = await site({ far: to('mqtt://a', QOS2) });
      a.ackDelayMs = 100;
      publishAll(pair, numbered(100));
      await clock.run(250);
      const applied = pair.apply({ far: to('mqtt://alias', { ...QOS2, from: ['plant/#', 'more/#'] }) });
      await clock.run(afterMs);
      if (what === 'a failover') await pair.failOver();
      else if (what === 'a switchover') await pair.switchOver();
      else await until(pair.apply({ far: to('mqtt://a', QOS2) }));
      await until(applied);
      await clock.run(5_000);
      publishAll(pair, ['more/a=1']);
      await clock.run(1_000);
      expect(a.published).toEqual([
        ...numbered(100),
        ...(what === 'the opposite change' ? [] : ['more/a=1']),
      ]);
    }
  },
);
