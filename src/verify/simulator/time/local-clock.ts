/**
 * The local clock of one machine or process. It can freeze, and it ends when its process dies. Timers that expire
 * while it is frozen run after it wakes up, in their original order. Nothing runs in a frozen or dead process.
 */
import type { Cancel, Clock } from '../../../base/index.ts';

/** A timer that is early by less than this is on time, because sums of fractions are not exact. */
const TOLERANCE_MS = 1e-6;

/** A timer of a local clock. A run sets thousands, so it must be cheap. */
class LocalTimer {
  readonly due: number;
  readonly #clock: LocalClock;
  #action: (() => void) | null;

  constructor(clock: LocalClock, due: number, action: () => void) {
    this.#clock = clock;
    this.due = due;
    this.#action = action;
  }

  readonly cancel = (): void => {
    this.#action = null;
  };

  /** Called when the timer of the base clock expires. */
  readonly fire = (): void => this.#clock.expired(this.#fireAwake);

  readonly #fireAwake = (): void => {
    if (this.#action === null) return;
    if (this.due - this.#clock.now() > TOLERANCE_MS) this.#clock.set(this);
    else this.#action();
  };
}

export class LocalClock implements Clock {
  readonly #base: Clock;
  readonly #turnMs: () => number;
  #isStopped = false;
  #isFrozen = false;
  /** Set if the clock's own time has stopped too, as in a paused virtual machine. */
  #stoppedAt: number | null = null;
  /** Total time for which it was stopped. */
  #missed = 0;
  #waiting: (() => void)[] = [];
  /** Timers that expired during a long turn; null if there is none. */
  #expired: (() => void)[] | null = null;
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

  after(ms: number, action: () => void): Cancel {
    const timer = new LocalTimer(this, this.now() + Math.max(0, ms), action);
    this.set(timer);
    return timer.cancel;
  }

  soon(action: () => void): void {
    this.after(this.#turnMs(), action);
  }

  /** Runs the timer at its time on this clock, or when the clock is awake. Only for this file. */
  set(timer: LocalTimer): void {
    this.#base.after(timer.due - this.now(), timer.fire);
  }

  /**
   * Runs something now, or when the clock is awake. If the process dies first, it never runs. For events from
   * outside the process.
   */
  whenAwake(action: () => void): void {
    if (this.#isStopped) return;
    if (this.#isFrozen) this.#waiting.push(action);
    else action();
  }

  /** Handles an expired timer. Only for this file. */
  expired(action: () => void): void {
    if (this.#isFrozen && this.#expired !== null) this.#expired.push(action);
    else this.whenAwake(action);
  }

  /** Wraps a promise from outside, as the process sees it. */
  deliver<T>(promise: Promise<T>): Promise<T> {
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
    this.#expired = [];
  }

  thaw(): void {
    if (!this.#isFrozen) return;
    this.#isFrozen = false;
    if (this.#stoppedAt !== null) this.#missed += this.#base.now() - this.#stoppedAt;
    this.#stoppedAt = null;
    const waiting = [...(this.#expired ?? []), ...this.#waiting];
    this.#waiting = [];
    this.#expired = null;
    // Runs them one at a time. Everything that follows from one happens before the next.
    for (const action of waiting) this.#base.after(0, () => this.whenAwake(action));
  }

  end(): void {
    this.#isStopped = true;
    this.#waiting = [];
    this.#expired = null;
  }
}
