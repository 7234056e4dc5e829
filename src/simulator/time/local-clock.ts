/**
 * The local clock of one machine or process. It can freeze, and it ends when its process dies. Timers that expire
 * while it is frozen run after it wakes up, in their original order. Nothing runs in a frozen or dead process.
 */
import type { Cancel, Clock } from '../../base/index.ts';

/** A timer that is early by less than this is on time, because sums of fractions are not exact. */
const TOLERANCE_MS = 1e-6;

/** A timer of a local clock. A run sets thousands, so it must be cheap. */
class LocalTimer {
  readonly due: number;
  readonly #clock: LocalClock;
  #act: (() => void) | null;

  constructor(clock: LocalClock, due: number, act: () => void) {
    this.#clock = clock;
    this.due = due;
    this.#act = act;
  }

  readonly cancel = (): void => {
    this.#act = null;
  };

  /** Called when the timer of the base clock expires. */
  readonly ring = (): void => this.#clock.rung(this.#ringAwake);

  readonly #ringAwake = (): void => {
    if (this.#act === null) return;
    if (this.due - this.#clock.now() > TOLERANCE_MS) this.#clock.set(this);
    else this.#act();
  };
}

export class LocalClock implements Clock {
  readonly #base: Clock;
  readonly #turnMs: () => number;
  #isOver = false;
  #isFrozen = false;
  /** Set if the clock's own time has stopped too, as in a paused virtual machine. */
  #stoppedAt: number | null = null;
  /** Total time for which it was stopped. */
  #missed = 0;
  #waiting: (() => void)[] = [];
  /** Timers that expired during a long turn; null if there is none. */
  #rung: (() => void)[] | null = null;
  #wallOffset = 0;

  /** `turnMs`: returns how long the process will be busy with its current work. */
  constructor(base: Clock, turnMs: () => number = () => 0) {
    this.#base = base;
    this.#turnMs = turnMs;
  }

  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  now(): number {
    return (this.#stoppedAt ?? this.#base.now()) - this.#missed;
  }

  wall(): number {
    return this.#base.wall() + this.#wallOffset;
  }

  /** Changes the wall clock. Timers are not affected. */
  jumpWall(ms: number): void {
    this.#wallOffset += ms;
  }

  /** Corrects the wall clock, as a time server would. */
  setWall(): void {
    this.#wallOffset = 0;
  }

  after(ms: number, act: () => void): Cancel {
    const timer = new LocalTimer(this, this.now() + Math.max(0, ms), act);
    this.set(timer);
    return timer.cancel;
  }

  soon(act: () => void): void {
    this.after(this.#turnMs(), act);
  }

  /** Runs the timer at its time on this clock, or when the clock is awake. Only for this file. */
  set(timer: LocalTimer): void {
    this.#base.after(timer.due - this.now(), timer.ring);
  }

  /**
   * Runs something now, or when the clock is awake. If the process dies first, it never runs. For events from
   * outside the process.
   */
  whenAwake(act: () => void): void {
    if (this.#isOver) return;
    if (this.#isFrozen) this.#waiting.push(act);
    else act();
  }

  /** Handles an expired timer. Only for this file. */
  rung(act: () => void): void {
    if (this.#isFrozen && this.#rung !== null) this.#rung.push(act);
    else this.whenAwake(act);
  }

  /** Wraps a promise from outside, as the process sees it. */
  seen<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      promise.then(
        (value) => this.whenAwake(() => resolve(value)),
        (failure: unknown) =>
          this.whenAwake(() => reject(failure instanceof Error ? failure : new Error(String(failure)))),
      );
    });
  }

  /** `stops`: its own time stops too, so it does not know how long it was frozen. */
  freeze(stops: boolean): void {
    this.#isFrozen = true;
    if (stops) this.#stoppedAt ??= this.#base.now();
  }

  /**
   * The current work of the process takes until `thaw`. Expired timers then run first, and data from outside
   * is read after them.
   */
  beginLongTurn(): void {
    this.#isFrozen = true;
    this.#rung = [];
  }

  thaw(): void {
    if (!this.#isFrozen) return;
    this.#isFrozen = false;
    if (this.#stoppedAt !== null) this.#missed += this.#base.now() - this.#stoppedAt;
    this.#stoppedAt = null;
    const waiting = [...(this.#rung ?? []), ...this.#waiting];
    this.#waiting = [];
    this.#rung = null;
    // Runs them one at a time. Everything that follows from one happens before the next.
    for (const act of waiting) this.#base.after(0, () => this.whenAwake(act));
  }

  end(): void {
    this.#isOver = true;
    this.#waiting = [];
    this.#rung = null;
  }
}
