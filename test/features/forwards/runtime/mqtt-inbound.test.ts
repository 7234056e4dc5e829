/** Messages that another MQTT broker sends to the pair. */
import { expect, test, vi } from 'vitest';
import { plainSubscription } from '../../../../src/core/broker/index.ts';
import { open } from '../../../support/memory/broker-harness.ts';
import { forwardHarness, MINUTE_MS, numbered, publishAll } from './forward-harness.ts';
import type { MemoryPairDeps } from './memory-pair.ts';

const BACK = { back: { from: ['cmd/#'], topic: 'far/{{topic}}', qos: '2' } } as const;
const commands = (count: number, from = 0): string[] => numbered(count, from, 'far/cmd/x');

test.each([false, true])(
  'the connection breaks at any packet of a handshake with QoS 2, with a takeover (%s): each command is published once',
  async (hasTakeover) => {
    for (let at = 1; ; at += 1) {
      const { clock, remote, pair } = await forwardHarness(BACK);
      await clock.run(1_000);
      let left = at;
      let takeover: Promise<void> | null = null;
      remote.breaks = () => {
        left -= 1;
        if (left === 0 && hasTakeover) takeover = pair.failOver(at % 2 === 0);
        return left === 0;
      };
      for (let n = 0; n < 3; n += 1) remote.publish('cmd/x', String(n), 2);
      await clock.run(10_000);
      await takeover;
      await clock.run(10_000);
      for (let n = 3; n < 6; n += 1) remote.publish('cmd/x', String(n), 2);
      await clock.run(10_000);
      expect(pair.published, `broken at packet ${at}`).toEqual(commands(6));
      expect(remote.unacked).toBe(0);
      if (left > 0) return expect(at).toBeGreaterThan(10);
    }
  },
);

test('twenty cuts and takeovers: no command with QoS 1 is missing, and their order stays', async () => {
  const { clock, remote, pair } = await forwardHarness(BACK);
  await clock.run(1_000);
  for (let round = 0; round < 20; round += 1) {
    for (let n = 0; n < 10; n += 1) remote.publish('cmd/x', String(round * 10 + n));
    await clock.run(round);
    if (round % 2 === 0) remote.disconnect();
    else await pair.failOver(round % 3 === 0);
    await clock.run(3_000);
  }
  expect([...new Set(pair.published)]).toEqual(commands(200));
});

test.each([4, 5] as const)(
  'a retained command comes once through twenty reconnects (level %i)',
  async (level) => {
    const { clock, remote, pair } = await forwardHarness(BACK, (destination) => {
      destination.level = level;
      destination.retained.set('cmd/x', '0');
    });
    for (let round = 0; round < 20; round += 1) {
      await clock.run(5_000);
      remote.disconnect();
    }
    await clock.run(5_000);
    expect(pair.published).toEqual(commands(1));
  },
);

test('a command that is marked as a repetition, but is new, is published', async () => {
  const { clock, remote, pair } = await forwardHarness(BACK);
  await clock.run(1_000);
  remote.publish('cmd/x', '0', 1, true);
  remote.publish('cmd/x', '1', 2, true);
  await clock.run(1_000);
  expect(pair.published).toEqual(commands(2));
});

test('the broker forgets the session: commands come again, and the log says that some may be missing', async () => {
  const { clock, remote, pair } = await forwardHarness(BACK);
  await clock.run(1_000);
  expect(pair.log).toEqual([]);
  remote.forgetSessions();
  remote.publish('cmd/x', 'lost');
  await clock.run(5_000);
  remote.publish('cmd/x', '0');
  await clock.run(1_000);
  expect(pair.published).toEqual(commands(1));
  expect(pair.log).toEqual(['LS_FORWARD_SESSION']);
});

test('the servers have no room: commands wait at the other broker, and messages to it go on', async () => {
  const { clock, remote, pair } = await forwardHarness(BACK);
  await clock.run(1_000);
  pair.serving.proposals.hasNoSpace = true;
  for (let n = 0; n < 50; n += 1) remote.publish('cmd/x', String(n));
  publishAll(pair, numbered(5));
  await clock.run(MINUTE_MS);
  expect([remote.unacked, remote.published]).toEqual([50, numbered(5)]);
  expect(pair.published).toEqual(numbered(5));
  pair.serving.proposals.hasNoSpace = false;
  // A server does this after each check of its disk.
  pair.serving.connections.applied();
  remote.publish('cmd/x', '50');
  await clock.run(2_000);
  expect(pair.published).toEqual([...numbered(5), ...commands(51)]);
  expect(remote.unacked).toBe(0);
});

test('the queue of a subscriber refuses commands: they come later, in order', async () => {
  const { clock, remote, pair } = await forwardHarness(BACK);
  const { proposals } = pair.serving;
  await clock.run(1_000);
  const queue = { messages: 3, bytes: 1e9, whenFull: 'refuse' } as const;
  proposals.propose(open('slow', { queue }), null);
  const subscriptions = [plainSubscription('far/#', 1)];
  proposals.propose({ type: 'subscribe', clientId: 'slow', subscriptions }, null);
  await clock.run(1_000);
  for (let n = 0; n < 6; n += 1) remote.publish('cmd/x', String(n));
  await clock.run(5_000);
  expect([pair.published, remote.unacked]).toEqual([commands(3), 3]);
  proposals.propose({ type: 'settle', clientId: 'slow', numbers: [0, 1, 2] }, null);
  await clock.run(5_000);
  expect([pair.published, remote.unacked]).toEqual([commands(6), 0]);
});

test('commands that wait for a full queue write nothing, and then only those that fit', async () => {
  const { clock, remote, pair } = await forwardHarness(BACK);
  const { proposals, broker } = pair.serving;
  await clock.run(1_000);
  proposals.propose(open('slow', { queue: { messages: 3, bytes: 1e9, whenFull: 'refuse' } }), null);
  const subscriptions = [plainSubscription('far/#', 1)];
  proposals.propose({ type: 'subscribe', clientId: 'slow', subscriptions }, null);
  await clock.run(1_000);
  for (let n = 0; n < 9; n += 1) remote.publish('cmd/x', String(n));
  await clock.run(5_000);
  const { appliedSeq } = broker;
  await clock.run(MINUTE_MS);
  expect([broker.appliedSeq, pair.log]).toEqual([appliedSeq, expect.arrayContaining(['LS_FORWARD_FULL'])]);
  const { mock } = vi.spyOn(proposals, 'propose');
  proposals.propose({ type: 'settle', clientId: 'slow', numbers: [0, 1] }, null);
  await clock.run(100);
  expect([pair.published, mock.calls.filter(([op]) => op.type === 'publish').length]).toEqual([
    commands(5),
    2,
  ]);
});

test('a filter is removed from the profile: the broker still sends its messages, and they are ignored', async () => {
  const forwards = (from: readonly string[]): MemoryPairDeps['forwards'] => ({
    far: { from: ['plant/#'], to: ['mqtt://far'], back: { from } },
  });
  const { clock, remote, pair } = await forwardHarness({}, undefined, {
    forwards: forwards(['cmd/#', 'old/#']),
  });
  await clock.run(1_000);
  await pair.change(forwards(['cmd/#']));
  await clock.run(1_000);
  remote.publish('old/x', '0');
  remote.publish('cmd/x', '0');
  await clock.run(1_000);
  expect([pair.published, remote.unacked]).toEqual([['cmd/x=0'], 0]);
});

test('the server accepts nothing for a moment: what was sent is settled afterwards, without another message', async () => {
  const { clock, remote, pair } = await forwardHarness();
  await clock.run(1_000);
  const { proposals } = pair.serving;
  publishAll(pair, numbered(5));
  await clock.run(1);
  proposals.isDiskBehind = true;
  await clock.run(5_000);
  expect([remote.published, pair.waiting()]).toEqual([numbered(5), 5]);
  proposals.isDiskBehind = false;
  proposals.propose({ type: 'barrier' }, null);
  await clock.run(100);
  expect(pair.waiting()).toBe(0);
});

test.each([true, false])(
  'a broker with MQTT 3.1.1 gets the bridge flag only if it knows it (%s), and commands arrive',
  async (knowsBridges) => {
    const { clock, remote, pair } = await forwardHarness(BACK, (destination) =>
      Object.assign(destination, { level: 4, knowsBridges }),
    );
    await clock.run(10_000);
    remote.publish('cmd/x', '0');
    await clock.run(1_000);
    expect(remote.connects.at(-1)).toMatchObject({ level: 4, isBridge: knowsBridges });
    expect(pair.published).toEqual(commands(1));
  },
);

test('with MQTT 3.1.1, a retained command comes once, however often the servers take over', async () => {
  const { clock, pair } = await forwardHarness({ ...BACK, mqtt: { version: '3.1.1' } }, (far) =>
    far.retained.set('cmd/x', '0'),
  );
  await clock.run(5_000);
  for (const takeOver of [() => pair.switchOver(), () => pair.failOver(), () => pair.switchOver()]) {
    await takeOver();
    await clock.run(5_000);
  }
  expect(pair.published).toEqual(commands(1));
});

test('the broker starts a new session, and its CONNACK is lost: the forward subscribes again', async () => {
  const { clock, remote, pair } = await forwardHarness(BACK);
  await clock.run(5_000);
  let packets = 0;
  remote.breaks = () => (packets += 1) === 2;
  remote.forgetSessions();
  await clock.run(MINUTE_MS);
  remote.publish('cmd/x', '0');
  await clock.run(1_000);
  expect(pair.published).toEqual(commands(1));
});

test.each(['5', '3.1.1'] as const)(
  'with MQTT %s, a refused filter holds up nothing else, is reported, and is requested again',
  async (version) => {
    const back = { from: ['secret/#', 'cmd/#'], topic: 'far/{{topic}}' };
    const { clock, remote, pair } = await forwardHarness({ back, mqtt: { version } }, (destination) => {
      destination.refusedFilters = ['secret/#'];
      destination.retained.set('cmd/x', '0');
    });
    publishAll(pair, numbered(3));
    await clock.run(1_000);
    expect(remote.published).toEqual(numbered(3));
    const { length: connects } = remote.connects;
    await clock.run(90 * MINUTE_MS);
    expect(pair.admin.list()).toMatchObject([
      {
        state: 'runs',
        missing: 'far refuses the subscription to secret/#',
        todo: expect.stringContaining('back.from') as string,
      },
    ]);
    remote.refusedFilters = [];
    await clock.run(2 * MINUTE_MS);
    remote.publish('secret/y', '1');
    await clock.run(1_000);
    expect(pair.published.filter((one) => one.startsWith('far/'))).toEqual(['far/cmd/x=0', 'far/secret/y=1']);
    expect([remote.connects.length, pair.admin.list()[0]?.missing, pair.admin.list()[0]?.todo]).toEqual([
      connects,
      undefined,
      '',
    ]);
    expect(pair.log).toEqual(['LS_FORWARD_SUBSCRIPTION', 'Forward far has all its subscriptions now']);
  },
);

test('a forward that only receives stops if all its filters are refused', async () => {
  const { clock, pair } = await forwardHarness(
    { ...BACK, from: [] },
    (destination) => (destination.refusedFilters = ['cmd/#']),
  );
  await clock.run(MINUTE_MS);
  expect(pair.admin.list()).toMatchObject([
    { state: 'stopped', why: 'far refuses the subscription to cmd/#' },
  ]);
});

test.each([1, 2] as const)(
  'a command that can never be admitted is counted and logged, and the next one arrives (QoS %i)',
  async (qos) => {
    const { clock, remote, pair } = await forwardHarness(BACK);
    await clock.run(1_000);
    for (const topic of [`cmd/${'x'.repeat(5_000)}`, 'cmd/x']) remote.publish(topic, '0', qos);
    await clock.run(1_000);
    expect([pair.published, remote.unacked, pair.serving.connections.stats().droppedMessages]).toEqual([
      commands(1),
      0,
      1,
    ]);
    expect(pair.log).toContain('LS_FORWARD_DROPPED');
  },
);
