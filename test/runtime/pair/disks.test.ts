/**
 * Disk failures, power failures and slow servers: acknowledged messages are on both disks, and a slow server
 * does not count as dead. Source: PROTOCOL.md §2 Ack, Shrink, Claim, §4.
 *
 * @module-tag slow
 */
import { describe, expect, test } from 'vitest';
import { defaultTiming as timing } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { SteadyTraffic } from '../steady-traffic.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

describe('who missed writes never serves without them (Claim)', () => {
  test.each(['frozen', 'cut off'] as const)(
    'the passive is %s, the active goes on, loses its power and what was not synced; the passive comes back first',
    async (how) => {
      const pair = await TestPair.startProtected();
      const consumer = await pair.client('consumer', false).connect();
      await consumer.subscribe('#');
      const client = await pair.client().connect();
      if (how === 'frozen') pair.secondary.freeze('machine');
      else pair.network.cut();
      expect(await pair.until(() => pair.states.startsWith('STANDALONE'), LONG_MS)).toBe(true);
      expect(await client.hasAck(client.publish('missed'), 1_000)).toBe(true);
      pair.primary.powerLoss(0);
      pair.secondary.thaw();
      pair.network.heal();
      await pair.run(LONG_MS);
      expect(pair.states).toBe('-/WAITING');

      pair.primary.start();
      await pair.waitForStates('ACTIVE/PASSIVE');
      expect(await consumer.receivesAll(['missed'])).toBe(true);
    },
  );

  test.each(['primary', 'secondary'] as const)(
    'both lose their power right behind an acknowledgement, and the %s starts first: the message is there',
    async (first) => {
      for (let seed = 1; seed <= 10; seed += 1) {
        const pair = await TestPair.startProtected({ seed });
        const consumer = await pair.client('consumer', false).connect();
        await consumer.subscribe('#');
        consumer.isSettling = false;
        const client = await pair.client().connect();
        expect(await client.hasAck(client.publish('just acknowledged'), 1_000)).toBe(true);
        for (const name of ['primary', 'secondary'] as const) pair.machines[name].powerLoss(0);
        consumer.delivered.length = 0;
        pair.machines[first].start();
        await pair.until(() => pair.states.includes('STANDALONE'), LONG_MS);
        for (const name of ['primary', 'secondary'] as const) pair.machines[name].start();
        expect(await consumer.receivesAll(['just acknowledged'])).toBe(true);
      }
    },
  );
});

test('a passive whose disk fails ends its process, and the active goes on alone (Ack, Shrink)', async () => {
  const pair = await TestPair.startProtected();
  const traffic = await SteadyTraffic.start(pair);
  pair.secondary.disk.failNextSync();
  await pair.waitForStates('STANDALONE/-');
  expect(pair.ended).toEqual(['secondary']);
  await traffic.waitForAcks();
  pair.secondary.start();
  await pair.waitForStates('ACTIVE/PASSIVE');
  await traffic.expectNothingLost();
});

test('both disks fail: nobody serves and nothing more is acknowledged; both started again have everything (Ack)', async () => {
  const pair = await TestPair.startProtected();
  const traffic = await SteadyTraffic.start(pair);
  pair.primary.disk.failNextSync();
  pair.secondary.disk.failNextSync();
  await pair.waitForStates('-/-');
  const { acknowledged } = traffic;
  await pair.run(LONG_MS);
  expect(traffic.acknowledged).toBe(acknowledged);
  pair.secondary.start();
  pair.primary.start();
  await pair.until(() => ['ACTIVE/PASSIVE', 'PASSIVE/ACTIVE'].includes(pair.states), LONG_MS);
  await traffic.expectNothingLost();
});

describe('slow is not dead (§4)', () => {
  const SLOW: [string, number, (pair: TestPair) => void][] = [
    ['the disk of the active takes a hundred times as long', 1_000, (pair) => pair.primary.disk.slow(100)],
    ['the disk of the passive takes a hundred times as long', 1_000, (pair) => pair.secondary.disk.slow(100)],
    ['the line takes up to a second each way', 2_500, (pair) => pair.network.slow(500)],
  ];
  test.each(SLOW)(
    '%s: nobody changes its state, and every acknowledgement comes in time',
    async (_, boundMs, slow) => {
      const pair = await TestPair.startProtected();
      const client = await pair.client().connect();
      slow(pair);
      const from = pair.lines.length;
      for (let n = 1; n <= 20; n += 1)
        expect(await client.hasAck(client.publish(`m${n}`), boundMs)).toBe(true);
      expect(pair.states).toBe('ACTIVE/PASSIVE');
      expect(pair.lines.slice(from).filter(({ text }) => text.includes('switched to'))).toEqual([]);
    },
  );

  test('the line takes longer than peerTimeout there and back: the active serves on with acknowledgements in time, and service never moves', async () => {
    const pair = await TestPair.startProtected();
    const client = await pair.client().connect();
    const from = pair.lines.length;
    pair.network.slow(3_000);
    const boundMs = timing.peerTimeout + timing.ackTimeout;
    for (let n = 1; n <= 60; n += 1) {
      expect(await client.hasAck(client.publish(`m${n}`), boundMs)).toBe(true);
      await pair.run(1_000);
    }
    const changes = pair.lines.slice(from).map(({ text }) => text);
    expect(changes.filter((text) => /Secondary Server switched to STANDALONE/.test(text))).toEqual([]);
    expect(changes.filter((text) => /Primary Server switched to WAITING/.test(text))).toEqual([]);
    pair.network.slow(1);
    await pair.waitForStates('ACTIVE/PASSIVE');
  });

  test.each(['primary', 'secondary'] as const)(
    'the %s stands still for 20 s: one takeover or one shrink, one return, and no more changes than that',
    async (server) => {
      const pair = await TestPair.startProtected();
      const traffic = await SteadyTraffic.start(pair, 50);
      const from = pair.lines.length;
      pair.machines[server].freeze('process');
      await traffic.waitForAcks(
        20,
        timing.peerTimeout + timing.keeperTimeout + timing.passiveLockAcquisitionInterval,
      );
      await pair.run(20_000);
      pair.machines[server].thaw();
      await pair.waitForStates(server === 'primary' ? 'PASSIVE/ACTIVE' : 'ACTIVE/PASSIVE');
      await pair.run(20_000);
      await traffic.expectNothingLost();
      const changes = pair.lines
        .slice(from)
        .flatMap(({ text }) => /^(\w+): (\w+) Server switched to (\w+)/.exec(text)?.slice(1) ?? []);
      const own = [...changes.keys()]
        .filter((n) => n % 3 === 0 && changes[n] === changes[n + 1]?.toLowerCase())
        .map((n) => `${changes[n] ?? ''} ${changes[n + 2] ?? ''}`);
      const other = server === 'primary' ? 'secondary' : 'primary';
      expect(own.sort()).toEqual(
        [
          `${other} STANDALONE`,
          `${other} ACTIVE_SYNC`,
          `${other} ACTIVE`,
          `${server} WAITING`,
          `${server} PASSIVE_SYNC`,
          `${server} PASSIVE`,
        ].sort(),
      );
    },
  );
});
