/**
 * The simulated clock. It stands still until it is run, and then jumps from timer to timer. Timers run in the order
 * of their time, and then in the order in which they were set. Between two timers, all asynchronous code runs that
 * needs no time. So a run depends only on its seed, and an hour takes only as long as the work in it.
 */
import { assert, type Cancel, type Clock } from '../../../base/index.ts';

/** `action`: null if the timer was cancelled. */
type Timer = { readonly at: number; readonly sequence: number; action: (() => void) | null };

export class SimClock implements Clock {
  #now = 0;
  #sequence = 0;
  #isRunning = false;
  /** Number of timers that have run since the time last moved. */
  #turns = 0;
  readonly #wallAtStart: number;
  readonly #timers = new TimerHeap();

  constructor(wallAtStart = Date.UTC(2030, 0, 1)) {
    this.#wallAtStart = wallAtStart;
  }

  now(): number {
    return this.#now;
  }

  wall(): number {
    return this.#wallAtStart + this.#now;
  }

  after(ms: number, action: () => void): Cancel {
    assert(Number.isFinite(ms), `a timer of ${ms} ms`);
    const timer: Timer = { at: this.#now + Math.max(0, ms), sequence: this.#sequence++, action };
    this.#timers.add(timer);
    return () => {
      timer.action = null;
    };
  }

  soon(action: () => void): void {
    this.after(0, action);
  }

  /** Lets `ms` milliseconds pass. Rejects with the exception of a timer. Later timers are kept. */
  async run(ms: number): Promise<void> {
    await this.runUntil(() => false, ms);
  }

  /**
   * Lets up to `msMax` pass until `condition` is true. Checks it at the start and after each timer. Returns
   * whether it is true.
   */
  async runUntil(condition: () => boolean, msMax: number): Promise<boolean> {
    assert(!this.#isRunning, 'the clock is running');
    this.#isRunning = true;
    const end = this.#now + msMax;
    try {
      await inTurns(() => {
        if (condition()) return false;
        const timer = this.#timers.takeUpTo(end);
        if (timer === null) {
          this.#now = end;
          return false;
        }
        this.#turns = timer.at === this.#now ? this.#turns + 1 : 0;
        assert(this.#turns < STANDSTILL, 'time stands still: each timer sets another for the same moment');
        this.#now = timer.at;
        timer.action?.();
        return true;
      });
      return condition();
    } finally {
      this.#isRunning = false;
    }
  }
}

const STANDSTILL = 100_000;

/**
 * Number of turns to request from Node at the same time, because a turn of its event loop takes longer than
 * most timers.
 */
const TURNS = 64;

/**
 * Runs one turn after another until one reports that it was the last, or throws. Before each turn, all
 * promises have settled, because Node empties its microtask queue before every immediate.
 */
function inTurns(turn: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    let isDone = false;
    let left = 0;
    const take = (): void => {
      left -= 1;
      if (!isDone) {
        try {
          isDone = !turn();
          if (isDone) resolve();
        } catch (failure) {
          isDone = true;
          reject(failure instanceof Error ? failure : new Error(String(failure)));
        }
      }
      if (left === 0 && !isDone) schedule();
    };
    const schedule = (): void => {
      left = TURNS;
      for (let n = 0; n < TURNS; n += 1) setImmediate(take);
    };
    schedule();
  });
}

/** A binary heap with the earliest timer first. */
class TimerHeap {
  readonly #heap: Timer[] = [];

  add(timer: Timer): void {
    let at = this.#heap.length;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = this.#heap[above];
      if (parent === undefined || isBefore(parent, timer)) break;
      this.#heap[at] = parent;
      at = above;
    }
    this.#heap[at] = timer;
  }

  /** Removes the earliest timer. Returns null if there is none up to `end`. */
  takeUpTo(end: number): Timer | null {
    const first = this.#heap[0];
    if (first === undefined || first.at > end) return null;
    const last = this.#heap.pop();
    if (last !== undefined && last !== first) this.#sink(last);
    return first;
  }

  #sink(timer: Timer): void {
    let at = 0;
    while (true) {
      const [left, right] = [this.#heap[2 * at + 1], this.#heap[2 * at + 2]];
      if (left === undefined) break;
      const isRight = right !== undefined && isBefore(right, left);
      const child = isRight ? right : left;
      if (isBefore(timer, child)) break;
      this.#heap[at] = child;
      at = 2 * at + (isRight ? 2 : 1);
    }
    this.#heap[at] = timer;
  }
}

const isBefore = (a: Timer, b: Timer): boolean => a.at < b.at || (a.at === b.at && a.sequence < b.sequence);
