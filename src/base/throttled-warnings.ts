/**
 * Throttles warnings that a client can trigger endlessly. Each code is logged at most once a minute, with the number
 * of warnings left out.
 */
import type { Clock } from './clock.ts';
import type { Log } from './log.ts';

export const THROTTLE_MS = 60_000;

export class ThrottledWarnings {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #lastLogged = new Map<string, { at: number; unsaid: number }>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Returns true if a warning with this code would be logged now. */
  isDue(code: string): boolean {
    const last = this.#lastLogged.get(code);
    return last === undefined || this.#clock.now() - last.at >= THROTTLE_MS;
  }

  warn(code: string, text: string): void {
    const last = this.#lastLogged.get(code);
    if (last !== undefined && !this.isDue(code)) {
      last.unsaid += 1;
      return;
    }
    this.#lastLogged.set(code, { at: this.#clock.now(), unsaid: 0 });
    this.#log.write({ level: 'warn', code, text, fields: { unsaid: last?.unsaid ?? 0 } });
  }
}
