/**
 * A pair switches over automatically if the passive is better off. Source: PROTOCOL.md §2 Yield, Shrink.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { YIELD_PAUSE_MS } from '../../../src/core/pair/index.ts';
import type { SimMachine } from '../../../src/verify/simulator/pair/sim-machine.ts';
import { TestPair } from '../../support/memory/test-pair.ts';

const MINUTE_MS = 60_000;

/** Its store can accept no more messages, but has enough space for a claim. */
const fillDisk = ({ disk }: SimMachine): void => disk.limitSpace(100_000);

test('an active that alone lacks room hands over after a minute, is struck off, and publishers go on (Yield, Shrink)', async () => {
  const pair = await TestPair.startProtected();
  fillDisk(pair.primary);
  await pair.run(2_000);
  const publisher = await pair.client('publisher').connect();
  const waits = publisher.publish('waits');
  expect(await publisher.hasAck(waits, 50_000)).toBe(false);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
  await pair.run(15_000);
  expect(await publisher.hasAck(publisher.publish('goes'), 1_000)).toBe(true);
  expect(pair.inSync).toBe('secondary');
  const why =
    /from ACTIVE: switchover: the primary has a problem that the secondary does not have: the disk of/;
  for (const console of ['primary', 'secondary'])
    expect(pair.lines.some(({ text }) => text.startsWith(`${console}: Primary`) && why.test(text))).toBe(
      true,
    );
  await pair.run(2 * YIELD_PAUSE_MS);
  expect(pair.secondary.server?.pair.takesClients).toBe(true);
  expect(pair.ended).toEqual([]);
  pair.primary.disk.restoreSpace();
  await pair.waitForStates('PASSIVE/ACTIVE');
});

test.each([
  ['both lack room', (pair: TestPair) => fillDisk(pair.secondary)],
  ['the passive has little more', (pair: TestPair) => pair.secondary.disk.limitSpace(200_000)],
])('where %s, nobody changes places (Yield)', async (_, befalls) => {
  const pair = await TestPair.startProtected();
  fillDisk(pair.primary);
  befalls(pair);
  await pair.run(5 * MINUTE_MS);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
});

/** Until the pair has switched over automatically. */
async function cablePulled(): Promise<TestPair> {
  const pair = await TestPair.startProtected();
  await pair.run(2_000);
  pair.primary.port.unplug();
  await pair.waitForStates('PASSIVE/ACTIVE', 10_000);
  return pair;
}

test('an active that alone has lost its cable to the clients hands over within seconds, and clients go on (Yield)', async () => {
  const pair = await cablePulled();
  expect(pair.said('does not have: the simulated interface has no link')).toBe(true);
  const publisher = await pair.client('publisher').connect();
  expect(await publisher.hasAck(publisher.publish('goes'), 1_000)).toBe(true);
});

test('if both have lost it, or the passive first, nobody changes places (Yield)', async () => {
  const pair = await TestPair.startProtected();
  pair.secondary.port.unplug();
  await pair.run(MINUTE_MS);
  pair.primary.port.unplug();
  await pair.run(MINUTE_MS);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
});

test('a cable that comes and goes moves the clients once, and a short gap does not (Yield)', async () => {
  const pair = await TestPair.startProtected();
  const flaps = async (upMs: number, downMs: number, times: number): Promise<void> => {
    for (let time = 0; time < times; time += 1) {
      pair.primary.port.unplug();
      await pair.run(downMs);
      pair.primary.port.unblock();
      await pair.run(upMs);
    }
  };
  await flaps(MINUTE_MS, 1_500, 3);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
  await flaps(2_000, 2_000, 60);
  expect(pair.states).toBe('PASSIVE/ACTIVE');
  const handovers = pair.lines.filter(({ text }) =>
    text.includes('primary: Primary Server switched to WAITING (from ACTIVE'),
  );
  expect(handovers).toHaveLength(1);
});

test('who is switched back by an operator stays, though clients still can not reach it; after a restart of the passive the pair judges anew (Yield)', async () => {
  const pair = await cablePulled();
  pair.secondary.server?.pair.requestSwitchover('an operator');
  await pair.waitForStates('ACTIVE/PASSIVE');
  await pair.run(2 * YIELD_PAUSE_MS);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  pair.secondary.start();
  await pair.waitForStates('PASSIVE/ACTIVE');
});

test('the next trouble, on the other server, is waited out for a while (Yield)', async () => {
  const pair = await cablePulled();
  pair.primary.port.unblock();
  await pair.run(MINUTE_MS);
  pair.secondary.port.unplug();
  await pair.run(MINUTE_MS);
  expect(pair.states).toBe('PASSIVE/ACTIVE');
  await pair.waitForStates('ACTIVE/PASSIVE', YIELD_PAUSE_MS);
});
