/**
 * Keeps a bug in a check that only advises from stopping the server. Both servers have the same state and often the same
 * files, so it would stop both. The failure is logged, and is an open problem until the check passes again.
 */
import { errorCode, errorText, ThrottledWarnings, type Clock, type Log } from '../../base/index.ts';
import type { FailedCheck } from '../../reports/index.ts';
import { monitorErrors } from './errors.ts';

export class CheckGuard {
  readonly #warnings: ThrottledWarnings;
  readonly #failures = new Map<string, FailedCheck>();

  constructor(clock: Clock, log: Log) {
    this.#warnings = new ThrottledWarnings(clock, log);
  }

  get failures(): readonly FailedCheck[] {
    return [...this.#failures.values()];
  }

  /** `name`: what is checked. Returns why the check has failed, or null. */
  async run(name: string, check: () => void | Promise<void>): Promise<string | null> {
    try {
      await check();
      this.clear(name);
      return null;
    } catch (failure) {
      return this.fail(name, failure);
    }
  }

  /** Returns the reason. Throws a failure of the store again, because the server must end for its repair. */
  fail(name: string, failure: unknown): string {
    if (errorCode(failure) === 'LS_STORE_STATE') throw failure;
    const why = errorText(failure);
    this.#failures.set(name, { name, why });
    this.#warnings.warn('LS_CHECK_BUG', monitorErrors.LS_CHECK_BUG(name, why));
    return why;
  }

  clear(name: string): void {
    this.#failures.delete(name);
  }
}
