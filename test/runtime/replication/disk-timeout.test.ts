/** How long a server waits for its own disk. Source: PROTOCOL.md §2 Ack. */
import { expect, test } from 'vitest';
import type { Clock } from '../../../src/base/index.ts';
import { DiskTimeout } from '../../../src/runtime/replication/disk-timeout.ts';

/**
 * Time that passes when the test says so: `lived` in small steps, and `paused` in a single one, as for a
 * stopped process.
 */
class HandClock implements Clock {
  #now = 0;
  started = 0;
  #timers: { due: number; act: () => void }[] = [];

  get pending(): number {
    return this.#timers.length;
  }

  now(): number {
    return this.#now;
  }

  wall(): number {
    return this.#now;
  }

  after(ms: number, act: () => void): () => void {
    const timer = { due: this.#now + ms, act };
    this.started += 1;
    this.#timers.push(timer);
    return () => (this.#timers = this.#timers.filter((other) => other !== timer));
  }

  soon(act: () => void): void {
    this.after(0, act);
  }

  lived(ms: number): void {
    for (let n = 0; n < ms; n += 1) this.paused(1);
  }

  paused(ms: number): void {
    this.#now += ms;
    const due = this.#timers.filter((timer) => timer.due <= this.#now);
    this.#timers = this.#timers.filter((timer) => timer.due > this.#now);
    for (const { act } of due) act();
  }
}

/** Starts to wait for a second. `told` gets the times of the reports. */
function waiting(clock: Clock): { timeout: DiskTimeout; told: number[] } {
  const told: number[] = [];
  const timeout = new DiskTimeout(clock, 1_000, () => told.push(clock.now()));
  timeout.start();
  return { timeout, told };
}

test('a disk that does not answer is told once, after the bound and not long after (Ack)', () => {
  const clock = new HandClock();
  const { told } = waiting(clock);
  clock.lived(999);
  expect(told).toEqual([]);
  clock.lived(2_000);
  expect(told).toEqual([1_000]);
});

test('a disk that has answered is never told of (Ack)', () => {
  const clock = new HandClock();
  const { told, timeout } = waiting(clock);
  clock.lived(900);
  timeout.clear();
  clock.lived(2_000);
  expect(told).toEqual([]);
});

test.each([0, 10, 990])(
  'a process that was paused after %i ms of waiting, for far longer than the bound, takes what came meanwhile first (Ack)',
  (livedMs) => {
    const clock = new HandClock();
    const { told, timeout } = waiting(clock);
    clock.lived(livedMs);
    clock.paused(45_000);
    expect(told).toEqual([]);
    timeout.clear();
    clock.lived(2_000);
    expect(told).toEqual([]);
  },
);

test('a disk that still does not answer after a pause is told of, too (Ack)', () => {
  const clock = new HandClock();
  const { told } = waiting(clock);
  clock.paused(45_000);
  clock.lived(1_000);
  expect(told).toEqual([46_000]);
});

test('each write gets the whole time, and many writes share a timer (Ack)', () => {
  const clock = new HandClock();
  const { told, timeout } = waiting(clock);
  for (let write = 0; write < 1_100; write += 1) {
    clock.lived(1);
    timeout.clear();
    timeout.start();
  }
  expect(clock.started).toBeLessThan(10);
  clock.lived(2_000);
  expect(told).toEqual([2_100]);
});

test('no timer is left after the stop', () => {
  const clock = new HandClock();
  const { timeout } = waiting(clock);
  timeout.stop();
  expect(clock.pending).toBe(0);
});
