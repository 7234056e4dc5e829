/**
 * The wiring between the parts of one server. The simulator uses the same class as the shipped program, so
 * its tests apply to both. Source: src/runtime/server/.
 */
import { expect, test } from 'vitest';
import type { Stamp } from '../../../src/core/pair/index.ts';
import { nothingStored } from '../../../src/core/witness/index.ts';
import { defaultMqtt, defaultTiming as timing } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { arbiterWith } from '../../../src/verify/simulator/planted/wrappers.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

test('a client gets no more messages at a time than mqtt.inFlightMax, and queues in memory take no more than mqtt.localQueuesSizeMax', async () => {
  const pair = await TestPair.startProtected({
    mqtt: { ...defaultMqtt, inFlightMax: 1, localQueuesSizeMax: 4_000 },
  });
  const consumer = await pair.client('consumer').connect();
  consumer.isSettling = false;
  await consumer.subscribe('#');
  const publisher = await pair.client('publisher').connect();
  for (let n = 0; n < 10; n += 1) await publisher.hasAck(publisher.publish(`${n}`.repeat(1_000)), 1_000);
  expect(await pair.until(() => pair.codes.includes('primary: LS_SLOW_CONSUMER'), 5_000)).toBe(true);
  expect(consumer.payloads).toHaveLength(1);
});

test('messages for a client that is away leave the memory with the next checkpoint', async () => {
  const pair = await TestPair.startProtected();
  const consumer = await pair.client('consumer', false).connect();
  await consumer.subscribe('#');
  consumer.disconnect();
  const publisher = await pair.client('publisher').connect();
  for (let n = 0; n < 10; n += 1) await publisher.hasAck(publisher.publish(`${n}`.repeat(1_000)), 1_000);
  await pair.run(5_000);
  const { queuedMessages, queuedMemoryBytes } = pair.primary.server?.broker.stats() ?? {};
  expect(queuedMessages).toBe(10);
  expect(queuedMemoryBytes).toBeLessThan(4_000);
});

test('a server whose disk fails lets its lock go, so that the other one is active before any patience is over', async () => {
  const pair = await TestPair.startProtected();
  const client = await pair.client().connect();
  pair.primary.disk.failNextSync();
  client.publish('lost');
  expect(await pair.until(() => pair.states.endsWith('STANDALONE'), timing.keeperTimeout)).toBe(true);
});

test("a server that fails twice stops once, even if its keeper can't be closed", async () => {
  const close = (): Promise<void> => new Promise(() => undefined);
  const pair = await TestPair.startProtected({
    plant: { arbiter: (inner) => arbiterWith(inner, { close }) },
  });
  for (const why of ['first', 'second']) pair.primary.server?.pair.emit({ type: 'diskFailed', why });
  await pair.waitForStates('-/STANDALONE');
  expect(pair.codes.filter((code) => code === 'primary: LS_SERVER_STOPPED')).toHaveLength(1);
});

test('a server tells its peer its release, the address that it dials and the requests that it answers, and clients its version', async () => {
  const pair = await TestPair.startProtected();
  expect(pair.secondary.server?.pair.peerHello).toMatchObject({
    answers: ['simulated'],
    release: { program: 'simulated' },
    yourAddress: { host: 'simulated' },
  });
  const client = await pair.client().connect();
  await client.subscribe('$SYS/broker/version');
  expect(await client.receivesAll(['lockstep version simulated'])).toBe(true);
});

test('a server knows that its lock is on a relief file, and when it has moved from there', async () => {
  const pair = await TestPair.startProtected();
  await pair.run(1_000);
  pair.primary.powerLoss(20_000);
  await pair.waitForStates('-/STANDALONE');
  const driver = pair.secondary.server?.pair;
  const reliefFile = () => driver?.arbitration.reliefFileOf(driver.context.hold);
  expect(reliefFile()).toBe('lock.lck.after-1');
  await pair.run(20_000);
  expect(reliefFile()).toBeNull();
  expect(pair.states).toBe('-/STANDALONE');
});

test('the keeper learns what was committed, for the mark in the lock file', async () => {
  const marks: Stamp[] = [];
  const committed = (stamp: Stamp): void => void marks.push(stamp);
  const pair = await TestPair.startProtected({
    plant: { arbiter: (inner) => arbiterWith(inner, { committed }) },
  });
  const client = await pair.client().connect();
  await client.hasAck(client.publish('marked'), 1_000);
  expect(marks.at(-1)).toEqual(pair.primary.server?.replication.replica.store.journal.last);
});

test('a pair stays as it is while it writes its record to a witness with a new disk (Refill)', async () => {
  const pair = await TestPair.startProtected({ lock: 'witness' });
  pair.witness?.replaceDisk(nothingStored);
  pair.witness?.start();
  expect(pair.witness?.hasForgotten).toBe(true);
  expect(await pair.until(() => pair.witness?.hasForgotten === false, LONG_MS)).toBe(true);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
});

test("a shared note reaches the standby, and expires by the pair's time", async () => {
  const pair = await TestPair.startProtected();
  pair.primary.server?.metadata.write('note', 'text', 10_000, () => undefined);
  await pair.run(5_000);
  expect(pair.secondary.server?.metadata.read('note')).toBe('text');
  await pair.run(LONG_MS);
  expect(pair.secondary.server?.metadata.read('note')).toBeNull();
});
