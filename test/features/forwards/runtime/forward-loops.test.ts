/** Pairs that forward to each other: each message is published once everywhere, whichever way they are connected. */
import { expect, test } from 'vitest';
import { pairLabel } from '../../../../src/runtime/server/pair-label.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { bytesOf, connected, receivedBy } from '../../../runtime/v5.ts';
import { forwardHarness } from './forward-harness.ts';
import { MemoryPair, type MemoryPairDeps } from './memory-pair.ts';

/** Starts pairs. `options`: the forwards of each, whose addresses are the names of pairs. */
async function pairs(
  clock: SimClock,
  options: Readonly<Record<string, MemoryPairDeps['forwards']>>,
): Promise<Readonly<Record<string, MemoryPair>>> {
  const all: Record<string, MemoryPair> = {};
  for (const [name, forwards] of Object.entries(options))
    all[name] = await MemoryPair.begin({
      ...{ clock, name, forwards },
      dial: async (target, events) =>
        all[target.address.slice('mqtt://'.length)]?.accept(target, events) ??
        ({ kind: 'later', why: 'it is not there yet', todo: '' } as const),
    });
  await clock.run(5_000);
  return all;
}

const to = (name: string, qos: '1' | '2' = '1'): MemoryPairDeps['forwards'][string] => ({
  from: ['#'],
  to: [`mqtt://${name}`],
  mqtt: { qos },
});

const published = (all: Readonly<Record<string, MemoryPair>>): readonly string[][] =>
  Object.values(all).map((pair) => pair.published.sort());

test.each(['1', '2'] as const)('two pairs forward everything to each other with QoS %s', async (qos) => {
  const clock = new SimClock();
  const all = await pairs(clock, { a: { b: to('b', qos) }, b: { a: to('a', qos) } });
  const wanted: string[] = [];
  for (let n = 0; n < 50; n += 1)
    for (const [name, pair] of Object.entries(all)) {
      pair.publish(`from/${name}`, String(n), { isRetained: n === 7 });
      wanted.push(`from/${name}=${n}`);
    }
  await clock.run(10_000);
  expect(published(all)).toEqual([wanted.sort(), wanted]);
});

test('three pairs forward in a ring, and a server of one is killed', async () => {
  const clock = new SimClock();
  const ring = { a: { b: to('b', '2') }, b: { c: to('c', '2') }, c: { a: to('a', '2') } };
  const all = await pairs(clock, ring);
  const wanted: string[] = [];
  for (let n = 0; n < 30; n += 1) {
    for (const [name, pair] of Object.entries(all)) {
      pair.publish(`from/${name}`, String(n));
      wanted.push(`from/${name}=${n}`);
    }
    await clock.run(10);
    if (n === 15) await all['b']?.failOver(true);
  }
  await clock.run(60_000);
  expect(published(all)).toEqual([wanted.sort(), wanted, wanted]);
});

test('one pair sends everything to the other, and gets everything back', async () => {
  const clock = new SimClock();
  const all = await pairs(clock, { a: { b: { ...to('b'), back: { from: ['#'] } } }, b: {} });
  all['a']?.publish('from/a', '0');
  all['b']?.publish('from/b', '0');
  await clock.run(10_000);
  expect(published(all)).toEqual([
    ['from/a=0', 'from/b=0'],
    ['from/a=0', 'from/b=0'],
  ]);
});

test('three pairs fetch everything from the next one: that ends', async () => {
  const clock = new SimClock();
  const from = (name: string): MemoryPairDeps['forwards'] => ({
    [name]: { from: [], to: [`mqtt://${name}`], back: { from: ['#'] } },
  });
  const all = await pairs(clock, { a: from('b'), b: from('c'), c: from('a') });
  all['a']?.publish('from/a', '0');
  await clock.run(60_000);
  // The first pair can't know that the message began there.
  expect(published(all).map(({ length }) => length)).toEqual([2, 1, 1]);
});

test.each([0, 1, 2] as const)(
  'a client sends a message with QoS %i that has passed this pair: it is acknowledged and published to nobody',
  async (qos) => {
    const { clock, remote, pair } = await forwardHarness();
    const client = connected(pair.serving, 'other pair');
    const send = (payload: string, passed: string): void =>
      client.send(
        bytesOf({
          ...{ cmd: 'publish', topic: 'plant/a', payload, qos, retain: false, dup: false },
          ...(qos === 0 ? {} : { messageId: 7 }),
          properties: { userProperties: { 'lockstep-path': passed } },
        }),
      );
    send('old', `office-00000000,${pair.label}`);
    await clock.run(100);
    const answer = { 0: [], 1: ['puback #7 0x00'], 2: ['pubrec #7 0x00'] }[qos];
    expect([remote.published, receivedBy(client)]).toEqual([[], answer]);
    if (qos === 2) client.send(bytesOf({ cmd: 'pubrel', messageId: 7 }));
    send('new', 'office-00000000');
    await clock.run(100);
    expect(remote.published).toEqual(['plant/a=new']);
  },
);

test('pairs with the same name differ', () => {
  expect(pairLabel('lockstep', '0123456789')).toBe('lockstep-01234567');
  expect(pairLabel('Werk 7, Süd', '0123456789')).toBe('Werk-7-S-d-01234567');
});
