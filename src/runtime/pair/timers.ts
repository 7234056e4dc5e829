/**
 * The timers of the state machine. Each reports its fact when it expires, unless it was stopped or restarted
 * before.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import type { PairStep, TimerFact } from '../../core/pair/index.ts';

export class Timers {
  readonly #clock: Clock;
  readonly #emit: (fact: TimerFact) => void;
  readonly #running = new Map<string, Cancel>();

  constructor(clock: Clock, emit: (fact: TimerFact) => void) {
    this.#clock = clock;
    this.#emit = emit;
  }

  execute(timers: PairStep['timers']): void {
    for (const timer of timers) {
      this.#running.get(timer.id)?.();
      this.#running.delete(timer.id);
      if (timer.type === 'stopTimer') continue;
      const cancel = this.#clock.after(timer.ms, () => {
        this.#running.delete(timer.id);
        this.#emit(timer.fact);
      });
      this.#running.set(timer.id, cancel);
    }
  }

  stopAll(): void {
    for (const cancel of this.#running.values()) cancel();
    this.#running.clear();
  }
}
