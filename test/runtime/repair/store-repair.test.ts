/**
 * Damage in the stores of a simulated pair, with and without a good copy. Source: PROTOCOL.md §2 Repair.
 *
 * @module-tag slow
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { DamageError } from '../../../src/base/index.ts';
import {
  counterFrom,
  counterValue,
  KINDS,
  type QueueCounter,
} from '../../../src/core/broker/checkpoint/keys.ts';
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

  /** Makes the journal of a server that is alone lose what the other one needs. */
  async function outdate(pair: AmqpPair): Promise<void> {
    for (const n of [1, 2, 3]) await pair.fill('other', textOf(100 + n, 2_000));
    await pair.run(REST_MS);
  }

  test('is fetched from an outdated store that has it, for a consumer that is waiting', async () => {
    const pair = await filled(size);
    await damagedSurvivor(pair);
    const received = await consumer(pair);
    await outdate(pair);
    pair.secondary.start();
    await repaired(pair);
    expect([received(), pair.server.repair.losses.unconfirmed]).toEqual([ALL, []]);
  });

  test("is given up only by an operator if an outdated store can't supply it, and that store is kept", async () => {
    const pair = await filled(size);
    const lost = await damagedSurvivor(pair);
    rot(pair.secondary, '<10>');
    const received = await consumer(pair);
    await outdate(pair);
    pair.secondary.start();
    await pair.run(LONG_MS);
    expect([verdictOf(pair).todo, pair.said('gets a full synchronisation')]).toEqual([
      expect.stringMatching(/store give-up|Both stores are damaged/),
      false,
    ]);
    const later = await consumer(pair);
    expect(pair.server.repair.whyNotGiveUp()).toBeNull();
    void pair.server.repair.giveUp();
    await repaired(pair);
    expect([...received(), ...later()].sort((a, b) => a - b)).toEqual(without(lost));
    expect(pair.secondary.disk.setAside).toHaveLength(1);
  });

  test('of both stores in different places costs no message and needs no operator', async () => {
    const pair = await filled(size);
    rot(pair.primary, '<10>');
    rot(pair.secondary, '<20>');
    pair.secondary.crash();
    pair.primary.crash();
    for (const machine of [pair.primary, pair.secondary]) machine.start();
    await repaired(pair);
    await pair.takeOver('crash');
    expect([(await consumer(pair))(), pair.server.repair.losses.unconfirmed]).toEqual([ALL, []]);
  });

  test('of both stores replaces neither, and an operator gives up only what neither can read', async () => {
    const pair = await filled(size);
    const stores = () => [pair.primary.disk.current, pair.secondary.disk.current];
    const before = stores();
    const [lost] = [rot(pair.primary, '<10>'), rot(pair.primary, '<20>'), rot(pair.secondary, '<10>')];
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

  test("of the active server is repaired although the standby's old journal is damaged too", async () => {
    const pair = await filled(size, { journal: { segmentSize: 1024, retain: 1e6 } });
    rot(pair.primary, '<10>');
    expect(pair.secondary.disk.corruptJournal()).toBe(true);
    const standby = pair.secondary.disk.current;
    await repaired(pair);
    expect([pair.secondary.disk.current, (await consumer(pair))()]).toEqual([standby, ALL]);
  });

  test("of the active server has the standby's store checked before any switchover", async () => {
    const pair = await filled(size);
    rot(pair.primary, '<10>');
    rot(pair.secondary, '<10>');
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

test.each(['primary', 'secondary'] as const)(
  'old journal of the %s is trimmed in place, and the pair stays protected',
  async (name) => {
    const pair = await filled(20, { journal: { segmentSize: 1024, retain: 1e6 } });
    const { disk, server } = pair.machines[name];
    const [store, { epochs }] = [disk.current, server.replication.replica.store.journal];
    expect(disk.corruptJournal()).toBe(true);
    const words = new Set<string>();
    await pair.until(() => words.add(verdictOf(pair).word) && !disk.hasRot, LONG_MS);
    await repaired(pair);
    expect([[...words], disk.current, server.replication.replica.store.journal.epochs]).toEqual([
      ['PROTECTED'],
      store,
      epochs,
    ]);
    expect(pair.codes).toEqual(
      expect.arrayContaining([`${name}: LS_STORE_DAMAGED`, `${name}: LS_STORE_REPAIRED`]),
    );
  },
);

describe('a damaged standby without space for a copy', () => {
  async function cramped(): Promise<AmqpPair> {
    const pair = await filled(100_000);
    pair.secondary.disk.limitSpace(2_000_000);
    rot(pair.secondary, '<29>');
    await pair.run(LONG_MS);
    expect([pair.states, pair.said('switched to STANDALONE'), verdictOf(pair)]).toMatchObject([
      'ACTIVE/PASSIVE',
      false,
      { word: 'AT RISK', todo: expect.stringContaining('store remove-outdated secondary') },
    ]);
    return pair;
  }

  test('stays in the record, and takes over', async () => {
    const pair = await cramped();
    await pair.takeOver('crash');
    expect(pair.serving.name).toBe('secondary');
  });

  test('is repaired when there is space', async () => {
    const pair = await cramped();
    pair.secondary.disk.restoreSpace();
    await repaired(pair);
  });

  test('is repaired when an operator has it removed', async () => {
    const pair = await cramped();
    const { repair } = pair.secondary.server;
    expect(repair.whyNotRemove()).toBeNull();
    const removal = repair.removeOutdated();
    await repaired(pair);
    expect(await removal).toBeNull();
  });
});

test.each(['before', 'after'] as const)(
  'with a disk that damages each copy %s it is in use, the pauses grow and the standby follows meanwhile',
  async (when) => {
    const pair = await filled(20);
    const { disk } = pair.secondary;
    const damaged = new Set<string>();
    const samples = { all: 0, passive: 0, protected: 0 };
    const end = pair.clock.now() + 120_000;
    await pair.until(() => {
      for (const [id, { state }] of disk.stores) {
        const page = state.pairs().find(({ value }) => value.includes('<10>'));
        if (page === undefined || damaged.has(id) || (when === 'after' && id !== disk.current)) continue;
        state.rotten.add(page.key.toString('hex'));
        if (damaged.add(id).size === 1) pair.secondary.server?.repair.check.start();
      }
      samples.all += 1;
      if (pair.states === 'ACTIVE/PASSIVE') samples.passive += 1;
      if (verdictOf(pair).word === 'PROTECTED') samples.protected += 1;
      return pair.clock.now() > end;
    }, 2 * 120_000);
    expect(damaged.size).toBeGreaterThan(3);
    expect(damaged.size).toBeLessThan(9);
    expect(samples.passive / samples.all).toBeGreaterThan(0.5);
    expect(samples.protected / samples.all).toBeLessThan(0.05);
    await pair.run(200_000);
    await repaired(pair);
  },
);

test.each(['primary', 'secondary'] as const)(
  'a checkpoint of the %s that meets damage leads to a repair',
  async (name) => {
    const pair = await filled(20);
    const { disk } = pair.machines[name];
    disk.contentOf(disk.current).state.brokenRange = KINDS.counter;
    await pair.fill('orders', '30');
    await pair.until(() => !disk.hasRot, REST_MS);
    await repaired(pair);
    expect((await consumer(pair))()).toEqual([...ALL, 30]);
  },
);

test.each(['counter', 'page'] as const)(
  'a standby that takes over with a damaged structure at its %s keys serves until the other server is back',
  async (kind) => {
    const pair = await filled(20, { journal: { segmentSize: 1024, retain: 1e6 } });
    await restart(pair, pair.secondary, 'ACTIVE/PASSIVE');
    const { disk } = pair.secondary;
    disk.contentOf(disk.current).state.brokenRange = KINDS[kind];
    pair.primary.crash();
    await pair.waitForStates('-/STANDALONE');
    const received = await consumer(pair);
    for (const n of [30, 31]) {
      await pair.fill('orders', `${n}`);
      await pair.run(REST_MS);
    }
    expect([pair.states, pair.codes]).toEqual([
      '-/STANDALONE',
      expect.arrayContaining(['secondary: LS_STORE_DAMAGED']),
    ]);
    pair.primary.start();
    await repaired(pair);
    expect([...received(), ...(await consumer(pair))()]).toEqual([...ALL, 30, 31]);
  },
);

describe('a queue whose stored messages do not match its count', () => {
  /** Deletes a page, as an earlier release may have lost it. Returns its messages. */
  function losePage({ disk }: SimMachine, text: string): number[] {
    const { state } = disk.contentOf(disk.current);
    const { key, value } = state.pairs().find((one) => one.value.includes(text));
    state.change([{ key, value: null }]);
    return ALL.filter((n) => value.includes(`<${n}>`));
  }

  function changeCounter({ disk }: SimMachine, fields: Partial<QueueCounter>): void {
    const { state } = disk.contentOf(disk.current);
    const { key, value } = state
      .pairs()
      .find((one) => one.key[0] === KINDS.counter && counterFrom(one.value).messages === COUNT);
    state.change([{ key, value: counterValue({ ...counterFrom(value), ...fields }) }]);
  }

  const FAULTS: Record<string, (machine: SimMachine) => unknown> = {
    'a page is missing': (machine) => losePage(machine, '<10>'),
    'the count is too low': (machine) => changeCounter(machine, { messages: 12 }),
    'the counter is outdated': (machine) => changeCounter(machine, { messages: 12, next: 12 }),
  };

  test.each(Object.keys(FAULTS))('is found by the check if %s', async (fault) => {
    const pair = await filled(20);
    const store = pair.secondary.disk.current;
    FAULTS[fault](pair.secondary);
    await restart(pair, pair.secondary, 'ACTIVE/PASSIVE');
    await pair.until(() => pair.secondary.disk.current !== store, LONG_MS);
    await repaired(pair);
    await pair.takeOver('crash');
    expect((await consumer(pair))()).toEqual(ALL);
  });

  test.each(Object.keys(FAULTS).slice(0, 2))('is found by a delivery if %s', async (fault) => {
    const pair = await filled(20, { journal: { segmentSize: 1024, retain: 1e6 } });
    pair.secondary.crash();
    await pair.waitForStates('STANDALONE/-');
    FAULTS[fault](pair.primary);
    await restart(pair, pair.primary, 'STANDALONE/-');
    const received = await consumer(pair);
    expect(pair.codes).toContain('primary: LS_STORE_DAMAGED');
    pair.secondary.start();
    await pair.run(LONG_MS);
    await repaired(pair);
    const later = await consumer(pair);
    expect([...received(), ...later()].sort((a, b) => a - b)).toEqual(ALL);
  });

  test('reports the missing messages as a loss if no other store has them', async () => {
    const pair = await filled(20);
    pair.secondary.crash();
    pair.secondary.wipe();
    await pair.waitForStates('STANDALONE/-');
    const lost = losePage(pair.primary, '<10>');
    await restart(pair, pair.primary, 'STANDALONE/-');
    await pair.run(LONG_MS);
    pair.secondary.start();
    await pair.run(LONG_MS);
    await repaired(pair);
    expect(pair.server.repair.losses.unconfirmed).toEqual([
      { name: 'queue "orders"', messages: lost.length },
    ]);
    expect((await consumer(pair))()).toEqual(without(lost));
  });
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

test('damage that interrupts a check is reported as damage', async () => {
  const pair = await filled(20);
  const { broker, repair } = pair.secondary.server;
  const spy = vi.spyOn(Object.getPrototypeOf(broker.damagedQueues), 'check').mockImplementation(() => {
    throw new DamageError('a page is not what its parent expects');
  });
  onTestFinished(() => spy.mockRestore());
  repair.check.start();
  await pair.until(() => repair.check.report?.result !== null, LONG_MS);
  expect(repair.check.report).toMatchObject({
    result: 'damaged',
    why: expect.stringContaining('its parent'),
  });
});
