/** Pair time: which server counts it, and how it continues. Source: PROTOCOL.md §4 (time); REASONS.md H1. */
import { expect, test } from 'vitest';
import { PairClock } from '../../../src/runtime/connections/pair-clock.ts';

/** A clock that the test sets. */
function manualClock(now: number, wall: number) {
  const times = { now, wall };
  const clock = {
    now: () => times.now,
    wall: () => times.wall,
    after: () => () => undefined,
    soon: () => undefined,
  };
  return { times, pairClock: new PairClock(clock) };
}

test('a server whose wall clock is behind counts on from what the state names as past, and never stands still', () => {
  const { times, pairClock } = manualClock(100, 1_000);
  pairClock.begin(5_000);
  expect(pairClock.now()).toBe(5_000);
  times.now += 250.5;
  // Changing the wall clock while the server is active has no effect.
  times.wall = 9_000_000;
  expect(pairClock.now()).toBe(5_250);
});

test('time goes on while nobody serves: a server that hears of nobody begins with its wall clock where that is ahead', () => {
  const { pairClock } = manualClock(7, 60_000);
  pairClock.begin(5_000);
  expect(pairClock.now()).toBe(60_000);
});

test('a server that takes over continues from the time that it heard last, whatever its own wall clock shows', () => {
  const { times, pairClock } = manualClock(100, 9_000_000);
  pairClock.onPeerTime({ wall: 1_000, pair: 2_000 });
  times.now += 300;
  pairClock.begin(1_500);
  expect(pairClock.now()).toBe(2_300);
});

test('where nobody has counted yet it begins with the earlier of both walls', () => {
  const ahead = manualClock(0, 9_000_000).pairClock;
  ahead.onPeerTime({ wall: 50_000, pair: null });
  ahead.begin(0);
  expect(ahead.now()).toBe(50_000);
  const behind = manualClock(0, 50_000).pairClock;
  behind.onPeerTime({ wall: 9_000_000, pair: null });
  behind.begin(0);
  expect(behind.now()).toBe(50_000);
});

test('only who serves tells pair time, and is not set by another', () => {
  const { pairClock } = manualClock(0, 50_000);
  expect(pairClock.report()).toEqual({ wall: 50_000, pair: null });
  pairClock.begin(0);
  pairClock.onPeerTime({ wall: 1, pair: 1 });
  expect(pairClock.report()).toEqual({ wall: 50_000, pair: 50_000 });
  pairClock.end();
  pairClock.onPeerTime({ wall: 1, pair: 70_000 });
  pairClock.begin(0);
  expect(pairClock.now()).toBe(70_000);
});
