/**
 * Both servers are stopped cleanly, and only one returns. It becomes active if it is missing nothing, whether
 * the record names it or not. Source: PROTOCOL.md §2 Stop; REASONS.md J1 to J5.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { otherServer, required, type ServerName } from '../../../src/base/index.ts';
import { storeId } from '../../../src/core/pair/index.ts';
import { LOCK_KINDS, type LockKind } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { CURRENT_RELEASE, type SimRelease } from '../../../src/verify/simulator/pair/sim-release.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

const BOTH_TODAY: Readonly<Record<ServerName, SimRelease>> = {
  primary: CURRENT_RELEASE,
  secondary: CURRENT_RELEASE,
};
const SERVERS: readonly ServerName[] = ['primary', 'secondary'];

/** A pair with one message for a subscriber that is offline. The primary is active. */
async function withMessage(releases = BOTH_TODAY, lock: LockKind = 'share'): Promise<TestPair> {
  const pair = await TestPair.startProtected({ releases, lock });
  const reader = await pair.client('reader', false).connect();
  await reader.subscribe('topic');
  reader.disconnect();
  const writer = await pair.client('writer').connect();
  expect(await writer.hasAck(writer.publish('kept'), LONG_MS)).toBe(true);
  writer.disconnect();
  await pair.run(1_000);
  return pair;
}

async function isOff(pair: TestPair, names: readonly ServerName[] = SERVERS): Promise<void> {
  expect(await pair.until(() => names.every((name) => !pair.machines[name].isRunning), LONG_MS)).toBe(true);
}

/** Stops both cleanly, the second one `gapMs` later. */
async function stopBoth(pair: TestPair, first: ServerName, gapMs: number): Promise<void> {
  pair.machines[first].stop('a test');
  await pair.run(gapMs);
  pair.machines[otherServer(first)].stop('a test');
  await isOff(pair);
}

const alone = (name: ServerName): string => (name === 'primary' ? 'STANDALONE/-' : '-/STANDALONE');
const waits = (name: ServerName): string => (name === 'primary' ? 'WAITING/-' : '-/WAITING');

/** It is active with the message, and the other one joins it without a full synchronisation. */
async function servesWhole(pair: TestPair, name: ServerName): Promise<void> {
  pair.machines[name].start();
  await pair.waitForStates(alone(name));
  const reader = await pair.client('reader', false).connect();
  expect(await reader.receivesAll(['kept'])).toBe(true);
  pair.machines[otherServer(name)].start();
  await pair.waitForStates(name === 'primary' ? 'ACTIVE/PASSIVE' : 'PASSIVE/ACTIVE');
  expect(pair.codes.filter((code) => /DIVERGED|TAIL_CUT/.test(code))).toEqual([]);
}

test.each(SERVERS)(
  'the %s is stopped first and comes back alone: it serves, and the other one joins it (Stop)',
  async (first) => {
    const pair = await withMessage();
    await stopBoth(pair, first, 1_000);
    expect(pair.inSync).toBe(otherServer(first));

    await servesWhole(pair, first);
  },
);

test.each(
  LOCK_KINDS.flatMap((lock) =>
    SERVERS.flatMap((last) => ['damaged', 'lost'].map((fate) => [lock, last, fate] as const)),
  ),
)(
  'with a %s, the %s stopped last and starts with a %s store: the other one serves and repairs it (Stop, Turn; J5)',
  async (lock, last, fate) => {
    const pair = await withMessage(BOTH_TODAY, lock);
    await stopBoth(pair, otherServer(last), 1_000);
    const { disk } = pair[last];
    const content = disk.contentOf(required(disk.current, 'a store'));
    if (fate === 'lost') pair[last].wipe();
    else content.identity = { ...content.identity, isComplete: false };
    for (const name of SERVERS) pair[name].start();

    await pair.waitForStates(last === 'primary' ? 'PASSIVE/ACTIVE' : 'ACTIVE/PASSIVE');
    expect(await (await pair.client('reader', false).connect()).receivesAll(['kept'])).toBe(true);
  },
);

test.each(SERVERS)('the %s stopped last and is whole: it has the first turn (Turn)', async (last) => {
  const pair = await withMessage();
  await stopBoth(pair, otherServer(last), 1_000);
  for (const name of SERVERS) pair[name].start();
  await pair.waitForStates(last === 'primary' ? 'ACTIVE/PASSIVE' : 'PASSIVE/ACTIVE');
});

test('the note gives no turn beside a store that was restored from a backup (Stop)', async () => {
  const pair = await withMessage();
  await stopBoth(pair, 'secondary', 1_000);
  const { disk } = pair.primary;
  const content = disk.contentOf(required(disk.current, 'a store'));
  disk.current = storeId('restored');
  disk.stores.set(disk.current, { ...content, identity: { ...content.identity, storeId: disk.current } });
  for (const name of SERVERS) pair[name].start();
  await pair.run(LONG_MS);
  expect(pair.states).toBe('WAITING/WAITING');
});

// A switch of roles takes about ten milliseconds here, so the second stop happens during each step of it.
const GAPS_MS = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 15, 20, 30, 50, 100, 600];

test.each(SERVERS.flatMap((first) => SERVERS.map((back) => [first, back] as const)))(
  'both are stopped at almost the same moment, the %s first: the %s comes back alone and serves (Stop)',
  async (first, back) => {
    for (const gapMs of GAPS_MS) {
      const pair = await withMessage();
      await stopBoth(pair, first, gapMs);
      pair.machines[back].start();
      await pair.waitForStates(alone(back)).catch((failure: unknown) => {
        throw new Error(`${gapMs} ms apart`, { cause: failure });
      });
    }
  },
);

test.each(SERVERS)(
  'a message came after the %s had stopped: alone it stays down, and the other one serves with it (Stop)',
  async (first) => {
    const pair = await withMessage();
    pair.machines[first].stop('a test');
    await pair.waitForStates(alone(otherServer(first)));
    const writer = await pair.client('writer').connect();
    expect(await writer.hasAck(writer.publish('late'), LONG_MS)).toBe(true);
    pair.machines[otherServer(first)].stop('a test');
    await isOff(pair);

    pair.machines[first].start();
    await pair.run(LONG_MS);
    expect(pair.states).toBe(waits(first));

    pair.machines[otherServer(first)].start();
    await pair.until(() => pair.states.includes('ACTIVE'), LONG_MS);
    const reader = await pair.client('reader', false).connect();
    expect(await reader.receivesAll(['kept', 'late'])).toBe(true);
  },
);

test('what was left counts no more once the other server has served again (Stop; REASONS.md J2)', async () => {
  const pair = await withMessage();
  await stopBoth(pair, 'primary', 1_000);
  pair.secondary.start();
  await pair.waitForStates('-/STANDALONE');
  const writer = await pair.client('writer').connect();
  expect(await writer.hasAck(writer.publish('late'), LONG_MS)).toBe(true);
  pair.secondary.crash();

  pair.primary.start();
  await pair.run(LONG_MS);
  expect(pair.states).toBe('WAITING/-');
});

test('restarts without a message in between: either server may still come back alone (Stop)', async () => {
  const pair = await withMessage();
  await stopBoth(pair, 'primary', 1_000);
  pair.secondary.start();
  await pair.waitForStates('-/STANDALONE');
  pair.secondary.stop('a test');
  await isOff(pair);

  await servesWhole(pair, 'primary');
});

test('a share that hangs neither takes the note nor holds up the stop (Stop; REASONS.md J4)', async () => {
  const pair = await withMessage();
  pair.primary.stop('a test');
  await pair.waitForStates('-/STANDALONE');
  pair.share.hang(['secondary']);
  const since = pair.clock.now();
  pair.secondary.stop('a test');
  await isOff(pair);

  expect(pair.clock.now() - since).toBeLessThan(3_000);
  pair.share.heal();
  pair.primary.start();
  await pair.run(LONG_MS);
  expect(pair.states).toBe('WAITING/-');
});
