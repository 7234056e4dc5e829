/**
 * Which pauses a server counts, and for how long it keeps them. Source: docs/operate/doctor.md, "Timeouts".
 */
import { expect, test } from 'vitest';
import type { Clock, StateName } from '../../../src/base/index.ts';
import { SHORT_TIMEOUTS, type Frame } from '../../../src/core/pair/index.ts';
import type { Channel, ChannelEvents } from '../../../src/ports/index.ts';
import { PauseMonitor } from '../../../src/server/doctor/pause-monitor.ts';

const DAY_MS = 86_400_000;
const nothing = (): void => undefined;

function watching() {
  const world = {
    now: 0,
    state: 'PASSIVE' as StateName,
    timer: nothing,
    events: null as ChannelEvents | null,
  };
  const clock: Clock = {
    now: () => world.now,
    wall: () => world.now,
    soon: nothing,
    after: (_, act) => {
      world.timer = act;
      return nothing;
    },
  };
  const watch = new PauseMonitor({
    profile: { timing: SHORT_TIMEOUTS, lock: { kind: 'witness' } },
    clock,
    state: () => world.state,
  });
  const open: Channel['open'] = async (events) => void (world.events = events);
  void watch
    .instrument({ open, send: nothing, drop: nothing, backlog: () => 0, close: () => Promise.resolve() })
    .open({ up: nothing, frame: nothing, lost: nothing, refused: nothing });
  const arrives = (at: number, frame: unknown): void => {
    world.now = at;
    world.events?.frame(frame as Frame);
  };
  return {
    world,
    watch,
    longest: () => watch.longest().longestMs,
    ticksAfter: (ms: number) => {
      world.now += ms;
      world.timer();
    },
    beat: (at: number, wall: number) => arrives(at, { type: 'beat', time: { wall } }),
    hello: (at: number, incarnation: string) => arrives(at, { type: 'hello', hello: { incarnation } }),
  };
}

test('a late event loop counts, but not during the start, and not if it is a failure', () => {
  const { world, longest, ticksAfter } = watching();
  ticksAfter(350);
  ticksAfter(60_000);
  world.state = 'WAITING';
  ticksAfter(2_000);
  expect(longest().process).toBe(300);
});

test('a pause is forgotten after a week', () => {
  const { watch, longest, ticksAfter } = watching();
  watch.record('disk', 900);
  ticksAfter(7 * DAY_MS);
  watch.record('disk', 40);
  expect(longest().disk).toBe(900);
  ticksAfter(DAY_MS);
  expect(watch.longest()).toMatchObject({ watchedMs: 7 * DAY_MS, longestMs: { disk: 40 } });
});

test("a delayed heartbeat counts, but not the other server's longer interval or a jump of its clock", () => {
  const { longest, beat } = watching();
  beat(0, 0);
  beat(500, 500);
  beat(700, -3_600_000);
  expect(longest().heartbeat).toBe(0);
  beat(1_250, -3_599_800);
  expect(longest().heartbeat).toBe(350);
});

test('a heartbeat behind other data on a slow line is no pause, but a gap in that data is', () => {
  const { world, longest, beat } = watching();
  beat(0, 0);
  for (world.now = 100; world.now < 4_000; world.now += 100) world.events?.receiving?.();
  beat(4_000, 200);
  expect(longest().heartbeat).toBe(0);
  for (world.now of [4_100, 4_800, 4_900]) world.events?.receiving?.();
  beat(5_000, 400);
  expect(longest().heartbeat).toBe(500);
});

test('a lost connection counts only if the same process is back', () => {
  const { world, longest, beat, hello } = watching();
  hello(0, 'first');
  beat(0, 0);
  world.events?.lost('killed');
  beat(3_000, 3_000);
  hello(3_000, 'second');
  expect(longest().heartbeat).toBe(0);
  world.events?.lost('silent');
  world.state = 'WAITING';
  beat(5_000, 5_000);
  hello(5_000, 'second');
  expect(longest().heartbeat).toBe(1_800);
});
