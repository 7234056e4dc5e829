/** Damage in the stores of a simulated pair, with and without a good copy. Source: PROTOCOL.md §2 Repair. */
import { describe, expect, test } from 'vitest';
import { KINDS } from '../../../src/core/broker/checkpoint/keys.ts';
import { frequentRepairsText, pairVerdict } from '../../../src/core/verdict/index.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import type { SimMachine } from '../../../src/verify/simulator/pair/sim-machine.ts';
import { AmqpPair, type AmqpPairOptions } from '../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../support/memory/test-pair.ts';

const COUNT = 30;
const ALL = Array.from({ length: COUNT }, (_, n) => n);
/** Longer than the time between two checkpoints. */
const REST_MS = 4_000;
const textOf = (n: number, size: number): string => `${n} <${n}>`.padEnd(size);

/** The journals keep nothing that is in the state, unless `options` say so. */
async function filled(size: number, options: AmqpPairOptions = {}): Promise<AmqpPair> {
  const pair = await AmqpPair.start({ journal: { segmentSize: 1024, retain: 0 }, ...options });
  await pair.fill('orders', ...ALL.map((n) => textOf(n, size)));
  await pair.fill('other', '1');
  await pair.run(REST_MS);
  return pair;
}

/** Damages the value with this text, and returns the messages in it. */
function rot({ disk }: SimMachine, text: string): number[] {
  const { state } = disk.contentOf(disk.current);
  const { key, value } = state.pairs().find((one) => one.value.includes(text));
  state.rotten.add(key.toString('hex'));
  return ALL.filter((n) => value.includes(`<${n}>`));
}

/** Returns a function for the messages that have arrived so far. */
async function consumer(pair: AmqpPair, queue = 'orders'): Promise<() => number[]> {
  const client = await pair.connect();
  client.onMessage = ({ id }) => client.dispose(id);
  await client.consume(queue);
  await pair.run(REST_MS);
  return () => client.bodies.map((body) => parseInt(String(body)));
}

const verdictOf = ({ primary, secondary }: AmqpPair) =>
  pairVerdict({
    primary: primary.server?.pair.status() ?? null,
    secondary: secondary.server?.pair.status() ?? null,
  });

async function repaired(pair: AmqpPair): Promise<void> {
  const { primary, secondary } = pair;
  await pair.until(() => !primary.disk.hasRot && !secondary.disk.hasRot && pair.active !== null, LONG_MS);
  await pair.run(REST_MS);
  expect(verdictOf(pair)).toMatchObject({ word: 'PROTECTED' });
  expect(primary.server?.broker.digest()).toBe(secondary.server?.broker.digest());
  expect(pair.ended).toEqual([]);
}

async function restart(pair: AmqpPair, machine: SimMachine, states: string): Promise<void> {
  machine.crash();
  machine.start();
  await pair.waitForStates(states);
  await pair.run(REST_MS);
}

/** Leaves the primary alone, with nothing in memory and message 10 damaged. Returns the messages that share its value. */
async function damagedSurvivor(pair: AmqpPair): Promise<number[]> {
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  const lost = rot(pair.primary, '<10>');
  await restart(pair, pair.primary, 'STANDALONE/-');
  return lost;
}

const without = (lost: readonly number[]): number[] => ALL.filter((n) => !lost.includes(n));

describe.each([
  ['a page', 20],
  ['a body with a key of its own', 2_500],
])('damage in %s', (_, size) => {
  test.each(['primary', 'secondary'] as const)(
    'on the %s is found by the regular check, and repaired',
    async (name) => {
      const pair = await filled(size);
      rot(pair.machines[name], '<10>');
      await repaired(pair);
      expect(pair.codes).toEqual(
        expect.arrayContaining([`${name}: LS_STORE_DAMAGED`, `${name}: LS_STORE_REPAIRED`]),
      );
      await pair.takeOver('crash');
      expect([pair.serving.name, (await consumer(pair))()]).toEqual([name, ALL]);
    },
  );

  test('stops only its queue, until the other server is back with the messages', async () => {
    const pair = await filled(size, { journal: { segmentSize: 1024, retain: 1e6 } });
    const [first] = await damagedSurvivor(pair);
    expect((await consumer(pair))()).toEqual(ALL.slice(0, first));
    expect((await consumer(pair, 'other'))()).toEqual([1]);
    await pair.run(LONG_MS);
    expect(verdictOf(pair)).toMatchObject({
      why: expect.stringContaining('queue "orders"'),
      todo: expect.stringContaining('store give-up'),
    });
    pair.secondary.start();
    await repaired(pair);
    expect((await consumer(pair))()).toEqual(ALL.slice(first));
  });

  test('is given up when the other server returns empty, and the loss stays until it is confirmed', async () => {
    const pair = await filled(size);
    const lost = await damagedSurvivor(pair);
    pair.secondary.wipe();
    pair.secondary.start();
    await repaired(pair);
    await pair.takeOver('crash');
    expect(pair.lengthOf('orders')).toBe(COUNT - lost.length);
    expect((await consumer(pair))()).toEqual(without(lost));
    expect(pair.server.broker.queues.get('orders')?.queue).toMatchObject({ length: 0, bytes: 0 });
    const { losses } = pair.server.repair;
    expect(losses.unconfirmed).toEqual([{ name: 'queue "orders"', messages: lost.length }]);
    await Promise.all([losses.confirm(), pair.run(REST_MS)]);
    expect(losses.unconfirmed).toEqual([]);
  });

  test('is given up only by an operator if an outdated store may have it, and that store is kept', async () => {
    const pair = await filled(size);
    const lost = await damagedSurvivor(pair);
    const received = await consumer(pair);
    for (const n of [1, 2, 3]) await pair.fill('other', textOf(100 + n, 2_000));
    await pair.run(REST_MS);
    pair.secondary.start();
    await pair.run(LONG_MS);
    expect([verdictOf(pair).todo, pair.said('gets a full synchronisation')]).toEqual([
      expect.stringContaining('store give-up'),
      false,
    ]);
    const later = await consumer(pair);
    expect(pair.server.repair.whyNotGiveUp()).toBeNull();
    void pair.server.repair.giveUp();
    await repaired(pair);
    expect([...received(), ...later()].sort((a, b) => a - b)).toEqual(without(lost));
    expect(pair.secondary.disk.setAside).toHaveLength(1);
  });

  test('of both stores replaces neither, until an operator decides', async () => {
    const pair = await filled(size);
    const stores = () => [pair.primary.disk.current, pair.secondary.disk.current];
    const before = stores();
    const lost = rot(pair.primary, '<10>');
    rot(pair.secondary, '<20>');
    pair.secondary.server?.repair.check.start();
    await pair.run(LONG_MS);
    expect([stores(), verdictOf(pair)]).toMatchObject([
      before,
      { word: 'AT RISK', todo: expect.stringContaining('Both stores are damaged') },
    ]);
    void pair.server.repair.giveUp();
    await repaired(pair);
    expect([(await consumer(pair))(), pair.secondary.disk.setAside.length]).toEqual([without(lost), 1]);
  });

  test("of the active server has the standby's store checked before any switchover", async () => {
    const pair = await filled(size);
    rot(pair.primary, '<10>');
    rot(pair.secondary, '<20>');
    pair.primary.server?.repair.check.start();
    await pair.run(REST_MS);
    expect([pair.states, pair.said('switchover'), verdictOf(pair).todo]).toEqual([
      'ACTIVE/PASSIVE',
      false,
      expect.stringContaining('Both stores are damaged'),
    ]);
  });

  test('costs nothing if the journal shows that its messages were consumed', async () => {
    const pair = await filled(size);
    pair.secondary.crash();
    await pair.waitForStates('STANDALONE/-');
    await pair.run(REST_MS);
    await pair.commit({
      type: 'settleShared',
      group: pair.server.broker.queues.get('orders').opId,
      numbers: ALL.slice(0, 15),
    });
    rot(pair.primary, '<10>');
    await restart(pair, pair.primary, 'STANDALONE/-');
    expect([(await consumer(pair))(), pair.server.repair.losses.unconfirmed]).toEqual([ALL.slice(15), []]);
    pair.secondary.start();
    await repaired(pair);
  });

  test('goes away with its queue', async () => {
    const pair = await filled(size);
    await damagedSurvivor(pair);
    await consumer(pair);
    await pair.commit({ type: 'endQueue', name: 'orders' });
    await pair.run(LONG_MS);
    expect([pair.primary.disk.hasRot, pair.server.pair.health.at('integrity')?.isMet]).toEqual([false, true]);
  });
});

test.each(['primary', 'secondary'] as const)(
  'a full queue drops the right messages although the %s has lost its first page',
  async (name) => {
    const { settings } = plainQueue('orders');
    const pair = await filled(20, {
      queues: [
        {
          name: 'orders',
          settings: { ...settings, bounds: { messages: COUNT, bytes: 1e6, whenFull: 'dropOldest' } },
        },
      ],
    });
    pair.secondary.crash();
    pair.secondary.start();
    await restart(pair, pair.primary, 'ACTIVE/PASSIVE');
    rot(pair.machines[name], '<4>');
    await pair.fill('orders', '30', '31', '32', '33');
    await repaired(pair);
    const received = (await consumer(pair))();
    expect(received).toEqual(ALL.map((n) => n + 4));
  },
);

test('damaged structure is never skipped: its server waits for a copy', async () => {
  const pair = await filled(20);
  const { state } = pair.primary.disk.contentOf(pair.primary.disk.current);
  pair.secondary.crash();
  for (const { key } of state.pairs()) if (key[0] === KINDS.queue) state.rotten.add(key.toString('hex'));
  await restart(pair, pair.primary, 'WAITING/-');
  await pair.run(LONG_MS);
  expect(verdictOf(pair)).toMatchObject({
    word: 'DOWN',
    todo: expect.stringMatching(/^Start the secondary.*EMERGENCY/),
  });
  pair.secondary.start();
  await repaired(pair);
  expect((await consumer(pair))()).toEqual(ALL);
});

test('the third repair asks for a new disk', async () => {
  const pair = await filled(20);
  const texts: unknown[] = [];
  for (let n = 0; n < 3; n += 1) {
    rot(pair.secondary, '<10>');
    await repaired(pair);
    const { repairs } = pair.secondary.server.replication.replica.integrity.record;
    texts.push(frequentRepairsText('secondary', repairs, repairs.at(-1)));
  }
  expect(texts).toEqual([null, null, expect.stringContaining('repaired 3 times')]);
});
