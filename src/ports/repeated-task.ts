/** Runs a task from now on, again and again, but never twice at the same time. */
import type { Cancel, Clock } from '../base/index.ts';

export class RepeatedTask {
  readonly #clock: Clock;
  readonly #task: () => Promise<number>;
  /** Null while the task is running. */
  #cancel: Cancel | null = null;
  #isDue = false;
  #isStopped = false;

  /** `task` returns the time from its start to the next one, and must not reject. */
  constructor(clock: Clock, task: () => Promise<number>) {
    this.#clock = clock;
    this.#task = task;
    this.#schedule(0);
  }

  runSoon(): void {
    if (this.#cancel === null) this.#isDue = true;
    else this.#schedule(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #schedule(ms: number): void {
    this.#cancel?.();
    this.#isDue = false;
    if (!this.#isStopped) this.#cancel = this.#clock.after(ms, () => void this.#run());
  }

  async #run(): Promise<void> {
    const start = this.#clock.now();
    this.#cancel = null;
    const ms = await this.#task();
    this.#schedule(this.#isDue ? 0 : Math.max(0, start + ms - this.#clock.now()));
  }
}
