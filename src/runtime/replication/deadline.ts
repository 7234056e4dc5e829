/**
 * A deadline that is set and cleared for every entry. Starting and cancelling a timer costs as much as handling a
 * message. So the timer keeps running, and is restarted only when it expires or the deadline moves before it.
 */
import type { Cancel, Clock } from '../../base/index.ts';

export class Deadline {
  readonly #clock: Clock;
  readonly #act: (lateMs: number) => void;
  #at = Infinity;
  #timerAt = Infinity;
  #cancel: Cancel = () => undefined;

  /** `act` is called when the time has come, with the time that has passed since then. */
  constructor(clock: Clock, act: (lateMs: number) => void) {
    this.#clock = clock;
    this.#act = act;
  }

  set(at: number): void {
    this.#at = at;
    if (at >= this.#timerAt) return;
    this.#cancel();
    this.#timerAt = at;
    this.#cancel = this.#clock.after(Math.max(0, at - this.#clock.now()), () => this.#expired());
  }

  /** Keeps an earlier time that is already set. */
  setUnlessEarlier(at: number): void {
    if (at < this.#at) this.set(at);
  }

  clear(): void {
    this.#at = Infinity;
  }

  /** Also cancels the timer, which would keep the process running. */
  stop(): void {
    this.#cancel();
    this.#at = this.#timerAt = Infinity;
  }

  #expired(): void {
    const at = this.#at;
    const now = Math.max(this.#timerAt, this.#clock.now());
    this.#at = this.#timerAt = Infinity;
    if (at <= now) this.#act(now - at);
    else this.set(at);
  }
}
