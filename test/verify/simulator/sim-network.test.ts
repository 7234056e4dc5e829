/** The behaviour of the simulated connection with each of its faults. */
import { expect, test, vi } from 'vitest';
import type { Frame } from '../../../src/core/pair/index.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { SimNetwork } from '../../../src/verify/simulator/network/sim-network.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { Observer, type Side } from '../../io/backchannel/channel-contract.ts';
import { beat, entriesFrame } from '../../support/samples/frames.ts';

async function started(network: SimNetwork, server: 'primary' | 'secondary'): Promise<Side> {
  const side = { channel: network.channel(server), seen: new Observer(() => undefined) };
  await side.channel.open(side.seen);
  return side;
}

async function standing(seed = 1, latencyMin = 1) {
  const clock = new SimClock();
  const network = new SimNetwork(clock, new SimRandom(seed), {
    latencyMs: { min: latencyMin, max: 5 },
    dialMs: { min: 10, max: 20 },
  });
  const [primary, secondary] = [await started(network, 'primary'), await started(network, 'secondary')];
  const bothUp = () => primary.seen.isUp && secondary.seen.isUp;
  expect(await clock.runUntil(bothUp, 100)).toBe(true);
  return { clock, network, primary, secondary, bothUp };
}

const beats = (from: number, to: number): Frame[] =>
  Array.from({ length: to - from }, (_, at) => beat(from + at));

test('frames are late by chance, and in order', async () => {
  const { clock, primary, secondary } = await standing();
  for (const frame of beats(0, 100)) primary.channel.send(frame);
  await clock.run(0.9);
  expect(secondary.seen.frames).toEqual([]);
  await clock.run(5);
  expect(secondary.seen.frames).toEqual(beats(0, 100));
});

test('no frame is quicker than the line, however full it is', async () => {
  const { clock, primary, secondary } = await standing(1, 5);
  primary.channel.send(beat(1));
  await clock.run(4);
  primary.channel.send(beat(2));
  await clock.run(1);
  expect(secondary.seen.frames).toEqual([beat(1)]);
  await clock.run(4);
  expect(secondary.seen.frames).toEqual([beat(1), beat(2)]);
});

test('a cut is silent both ways; what was sent into it arrives when it heals', async () => {
  const { clock, network, primary, secondary } = await standing();
  network.cut();
  primary.channel.send(beat(1));
  secondary.channel.send(entriesFrame(2, Buffer.alloc(1000)));
  await clock.run(10_000);
  expect([primary.seen.told, secondary.seen.told]).toEqual([['up'], ['up']]);
  expect([...primary.seen.frames, ...secondary.seen.frames]).toEqual([]);
  expect(secondary.channel.backlog()).toBeGreaterThan(1000);
  network.heal();
  await clock.run(10);
  expect([primary.seen.frames.length, secondary.seen.frames.length]).toEqual([1, 1]);
  expect(secondary.channel.backlog()).toBe(0);
});

test('a cut one way lets the other way through', async () => {
  const { clock, network, primary, secondary } = await standing();
  network.cutOneWay('primary');
  primary.channel.send(beat(1));
  secondary.channel.send(beat(2));
  await clock.run(1_000);
  expect([primary.seen.frames, secondary.seen.frames]).toEqual([[beat(2)], []]);
});

test('a connection dropped in a cut stands on for the peer until the line heals; then they dial anew', async () => {
  const { clock, network, primary, secondary } = await standing();
  network.cut();
  primary.channel.drop('silent for peerTimeout');
  await clock.run(10_000);
  expect([primary.seen.told, secondary.seen.told]).toEqual([['up', 'lost'], ['up']]);
  network.heal();
  await clock.run(5);
  expect(primary.seen.isUp).toBe(false);
  await clock.run(100);
  for (const { seen } of [primary, secondary]) expect(seen.told).toEqual(['up', 'lost', 'up']);
});

test('a reset is told to both at once, and frames on their way are gone', async () => {
  const { clock, network, primary, secondary, bothUp } = await standing();
  primary.channel.send(beat(1));
  secondary.channel.send(beat(2));
  network.reset('the switch rebooted');
  expect([primary.seen.why, secondary.seen.why]).toEqual([['the switch rebooted'], ['the switch rebooted']]);
  expect(await clock.runUntil(bothUp, 100)).toBe(true);
  await clock.run(100);
  expect([...primary.seen.frames, ...secondary.seen.frames]).toEqual([]);
});

test('where one side only loses, the other learns by what it sends, or by the new dial at the latest', async () => {
  for (const sends of [true, false]) {
    const { clock, network, primary, secondary } = await standing();
    network.loseFor('primary');
    expect([primary.seen.told, secondary.seen.told]).toEqual([['up', 'lost'], ['up']]);
    if (sends) secondary.channel.send(beat(1));
    await clock.run(100);
    expect(secondary.seen.why).toEqual([
      sends ? 'the connection was reset' : 'the other server connected again',
    ]);
    for (const { seen } of [primary, secondary]) expect(seen.told).toEqual(['up', 'lost', 'up']);
    expect(primary.seen.frames).toEqual([]);
  }
});

test('a machine that loses power says nothing, answers nothing, and its next run replaces the connection', async () => {
  const { clock, network, primary, secondary } = await standing();
  network.vanish('secondary');
  primary.channel.send(beat(1));
  await clock.run(10_000);
  expect(primary.seen.told).toEqual(['up']);
  const next = await started(network, 'secondary');
  await clock.run(100);
  expect(primary.seen.told).toEqual(['up', 'lost', 'up']);
  expect([next.seen.told, next.seen.frames, secondary.seen.told]).toEqual([['up'], [], ['up']]);
});

test('to a frozen process frames wait, in order, and it gets no new connection until it thaws', async () => {
  const { clock, network, primary, secondary } = await standing();
  network.freeze('secondary');
  for (const frame of beats(0, 10)) primary.channel.send(frame);
  await clock.run(1_000);
  expect(secondary.seen.frames).toEqual([]);
  primary.channel.drop('silent for peerTimeout');
  await clock.run(1_000);
  expect([primary.seen.told, secondary.seen.told]).toEqual([['up', 'lost'], ['up']]);
  network.thaw('secondary');
  await clock.run(100);
  for (const { seen } of [primary, secondary]) expect(seen.told).toEqual(['up', 'lost', 'up']);
  expect(secondary.seen.frames).toEqual(beats(0, secondary.seen.frames.length));
});

test('a dialler whose welcome is cut gives up, and dials again when the line heals', async () => {
  let halves = 0;
  for (let seed = 0; seed < 20; seed += 1) {
    const clock = new SimClock();
    const network = new SimNetwork(clock, new SimRandom(seed), { latencyMs: { min: 5, max: 5 } });
    const [primary, secondary] = [await started(network, 'primary'), await started(network, 'secondary')];
    await clock.runUntil(() => primary.seen.isUp || secondary.seen.isUp, 1_000);
    network.cut();
    await clock.run(4_000);
    if (primary.seen.isUp !== secondary.seen.isUp) halves += 1;
    const half = primary.seen.isUp ? primary : secondary;
    network.heal();
    await clock.run(1_000);
    expect([primary.seen.isUp, secondary.seen.isUp]).toEqual([true, true]);
    expect(half.seen.told).toEqual(['up', 'lost', 'up']);
    primary.channel.send(beat(1));
    await clock.run(10);
    expect(secondary.seen.frames).toEqual([beat(1)]);
  }
  expect(halves).toBe(20);
});

/** Takes one second at `RATE`, and half of a buffer. */
const large = (number: number): Frame => entriesFrame(number, Buffer.alloc(99_900));
const RATE = 100_000;

async function sendingTen() {
  const pair = await standing();
  pair.network.limit(RATE);
  for (let number = 0; number < 10; number += 1) pair.primary.channel.send(large(number));
  return pair;
}

test('a limited line carries its rate in each direction, and reports the bytes of an incomplete frame', async () => {
  const { clock, network, primary, secondary } = await sendingTen();
  const receiving = vi.fn<() => void>();
  Object.assign(secondary.seen, { receiving });
  secondary.channel.send(large(0));
  await clock.run(990);
  expect(receiving.mock.calls.length).toBeGreaterThan(10);
  expect([primary.seen.frames.length, secondary.seen.frames.length]).toEqual([0, 0]);
  await clock.run(20);
  expect([primary.seen.frames.length, secondary.seen.frames.length]).toEqual([1, 1]);
  network.limit(4 * RATE);
  await clock.run(1_010);
  expect(secondary.seen.frames).toHaveLength(5);
  network.limit(null);
  network.delay(100);
  await clock.run(99);
  expect(secondary.seen.frames).toHaveLength(5);
  await clock.run(10);
  expect(secondary.seen.frames).toHaveLength(10);
});

test('only the send buffer of a frozen or closed sender drains', async () => {
  for (const isClosed of [false, true]) {
    const { clock, network, primary, secondary } = await sendingTen();
    if (isClosed) await primary.channel.close();
    else network.freeze('primary');
    await clock.run(20_000);
    expect([secondary.seen.frames.length, secondary.seen.isUp]).toEqual([2, !isClosed]);
  }
});

test('a closed socket that receives data resets the connection without draining', async () => {
  const { clock, primary, secondary } = await sendingTen();
  await primary.channel.close();
  secondary.channel.send(beat(1));
  await clock.run(20);
  expect(secondary.seen.why).toEqual(['the connection was reset']);
});

test('the buffers fill while the receiver is frozen, and the rest is backlog', async () => {
  const { clock, network, primary, secondary } = await sendingTen();
  network.freeze('secondary');
  await clock.run(20_000);
  expect(primary.channel.backlog() / RATE).toBeCloseTo(6, 1);
  network.thaw('secondary');
  await clock.run(10);
  expect(secondary.seen.frames).toHaveLength(2);
  await clock.run(8_000);
  expect(secondary.seen.frames).toHaveLength(10);
});

test('a dropped large packet holds up its connection until the fault ends, but no new one', async () => {
  const { clock, network, primary, secondary } = await standing();
  network.dropAbove(1_500);
  for (const number of [1, 3]) {
    primary.channel.drop('no echo');
    await clock.run(100);
    for (const frame of [beat(number), large(0), beat(number + 1)]) primary.channel.send(frame);
    await clock.run(10_000);
  }
  expect(secondary.seen.frames).toEqual([beat(1), beat(3)]);
  network.dropAbove(null);
  await clock.run(10);
  expect(secondary.seen.frames.slice(2).map(({ type }) => type)).toEqual(['entries', 'beat']);
});

test('the same seed gives the same run, whatever breaks; each side always hears up and lost in turn', async () => {
  const run = async (seed: number): Promise<unknown> => {
    const { clock, network, primary, secondary } = await standing(seed);
    const random = new SimRandom(seed);
    const sides = { primary, secondary };
    const faults = [
      () => network.cut(),
      () => network.cutOneWay('secondary'),
      () => network.heal(),
      () => network.limit(random.chance(0.5) ? 2_000 : null),
      () => network.reset('reset'),
      () => network.loseFor('primary'),
      () => network.freeze('primary'),
      () => network.thaw('primary'),
      () => secondary.channel.drop('drop'),
      () => primary.channel.drop('drop'),
    ];
    for (let step = 0; step < 300; step += 1) {
      for (const { channel } of Object.values(sides)) channel.send(beat(step));
      faults[random.below(faults.length * 3)]?.();
      await clock.run(random.below(30));
    }
    network.heal();
    network.thaw('primary');
    await clock.run(5_000);
    expect([primary.seen.isUp, secondary.seen.isUp]).toEqual([true, true]);
    for (const { seen } of Object.values(sides)) {
      expect(seen.told.every((word, at) => word === (at % 2 === 0 ? 'up' : 'lost'))).toBe(true);
      const numbers = seen.frames.map((frame) => (frame.type === 'beat' ? frame.number : -1));
      expect(numbers).toEqual([...new Set(numbers)].sort((a, b) => a - b));
    }
    return Object.values(sides).map(({ seen }) => [seen.told, seen.why, seen.frames]);
  };
  for (let seed = 0; seed < 30; seed += 1) expect(await run(seed)).toEqual(await run(seed));
});
