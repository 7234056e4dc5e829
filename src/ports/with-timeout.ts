/** Limits how long a caller waits for a promise. */
import type { Clock } from '../base/index.ts';

/**
 * Settles as `work` does, or fulfils with undefined after `ms`. Cancels neither the work nor the timer. If `work` is a
 * function, it is called after the timer has started.
 */
export function withTimeout<T>(
  clock: Pick<Clock, 'after'>,
  ms: number,
  work: Promise<T> | (() => Promise<T>),
): Promise<T | undefined> {
  const timeout = new Promise<undefined>((resolve) => clock.after(ms, () => resolve(undefined)));
  return Promise.race([typeof work === 'function' ? work() : work, timeout]);
}
