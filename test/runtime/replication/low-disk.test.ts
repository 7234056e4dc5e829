/**
 * A disk runs out of space: publishers wait, subscribers continue and free space, and no server stops.
 * Source: PROTOCOL.md §2 Shrink, Grow.
 */
import { describe, expect, test } from 'vitest';
import { ignoringDisk } from '../../../src/verify/simulator/backlogs/planted.ts';
import { SIM_DISK_SPACE } from '../../../src/verify/simulator/pair/server-settings.ts';
import type { SimMachine } from '../../../src/verify/simulator/pair/sim-machine.ts';
import { SteadyTraffic } from '../steady-traffic.ts';
import { LONG_MS, TestPair, type TestClient } from '../../support/memory/test-pair.ts';

const PAYLOAD = 'x'.repeat(2_000);

/** Messages for an offline client are queued. Their disks have little more space than a server keeps free. */
async function fillingUp(of: (pair: TestPair) => readonly SimMachine[]): Promise<{
  pair: TestPair;
  consumer: TestClient;
  publisher: TestClient;
  unanswered: number;
  sent: number;
}> {
  // Otherwise the session's share of the disk would stop the publisher first.
  const pair = await TestPair.startProtected({ plant: ignoringDisk('both') });
  const consumer = await pair.client('consumer', false).connect();
  await consumer.subscribe('#');
  consumer.disconnect();
  for (const { disk } of of(pair)) disk.limitSpace(SIM_DISK_SPACE.reserveBytes + 60_000);
  // The space is checked every second.
  await pair.run(1_500);
  const publisher = await pair.client('publisher').connect();
  for (let sent = 1; sent < 500; sent += 1) {
    const packetId = publisher.publish(`${sent}|${PAYLOAD}`);
    if (!(await publisher.hasAck(packetId, 3_000)))
      return { pair, consumer, publisher, unanswered: packetId, sent };
  }
  throw new Error('the disk took everything');
}

describe.each([
  ['the active', (pair: TestPair) => [pair.primary]],
  ['the passive', (pair: TestPair) => [pair.secondary]],
  ['both', (pair: TestPair) => [pair.primary, pair.secondary]],
] as const)('the disk of %s fills up', (_, of) => {
  test('the publisher waits unanswered, a subscriber gets what waited for it meanwhile, and then the publisher has its answer', async () => {
    const { pair, publisher, unanswered, sent } = await fillingUp(of);
    expect(sent).toBeGreaterThan(5);
    expect(pair.states).toBe('ACTIVE/PASSIVE');
    const again = await pair.client('consumer', false).connect();
    expect(await again.receivesAll(Array.from({ length: sent - 1 }, (__, n) => `${n + 1}|${PAYLOAD}`))).toBe(
      true,
    );
    expect(await publisher.hasAck(unanswered, 20_000)).toBe(true);
    expect(await again.receivesAll([`${sent}|${PAYLOAD}`])).toBe(true);
    expect(pair.ended).toEqual([]);
    expect(pair.states).toBe('ACTIVE/PASSIVE');
  });
});

test('a passive that alone lacks room is struck off after a minute, and is named again when it has room (Shrink, Grow)', async () => {
  const { pair, publisher, unanswered } = await fillingUp(({ secondary }) => [secondary]);
  expect(await publisher.hasAck(unanswered, 50_000)).toBe(false);
  expect(pair.inSync).toBe('primary+secondary');
  expect(await publisher.hasAck(unanswered, 20_000)).toBe(true);
  expect(pair.inSync).toBe('primary');
  await pair.run(2 * LONG_MS);
  expect(pair.inSync).toBe('primary');
  expect(pair.ended).toEqual([]);
  pair.secondary.disk.restoreSpace();
  await pair.waitForStates('ACTIVE/PASSIVE');
  const traffic = await SteadyTraffic.start(pair);
  await traffic.expectNothingLost();
});

test('a server that starts on a disk without room for publishers serves those who take', async () => {
  const { pair, sent, unanswered, publisher } = await fillingUp(({ primary, secondary }) => [
    primary,
    secondary,
  ]);
  for (const machine of [pair.primary, pair.secondary]) machine.crash();
  for (const machine of [pair.primary, pair.secondary]) machine.start();
  await pair.until(() => /ACTIVE/.test(pair.states), LONG_MS);
  const again = await pair.client('consumer', false).connect();
  expect(await again.receivesAll(Array.from({ length: sent - 1 }, (_, n) => `${n + 1}|${PAYLOAD}`))).toBe(
    true,
  );
  expect(publisher.acknowledged.has(unanswered)).toBe(false);
  expect(pair.ended).toEqual([]);
});

test('a returning standby whose disk is too small for what it has missed waits for space, and does not stop', async () => {
  const pair = await TestPair.startProtected({ journal: { segmentSize: 64_000, retain: 100_000_000 } });
  const publisher = await pair.client().connect();
  pair.secondary.crash();
  for (let n = 0; n < 200; n += 1) await publisher.hasAck(publisher.retain(PAYLOAD, `t/${n}`), LONG_MS);
  pair.secondary.disk.limitSpace(SIM_DISK_SPACE.reserveBytes + 60_000);
  pair.secondary.start();
  await pair.run(LONG_MS);
  expect([pair.ended, pair.inSync, pair.said('no space for further entries')]).toEqual([[], 'primary', true]);
  pair.secondary.disk.restoreSpace();
  await pair.waitForStates('ACTIVE/PASSIVE');
});
