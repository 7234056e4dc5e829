/** Shows how far a long command is, on standard error. */
import type { Progress } from '../../archive/index.ts';

const INTERVAL_MS = 5_000;

/** `signal` ends the work at its next step. */
export function showProgress(signal?: AbortSignal): Progress {
  let shownAt = performance.now();
  return (what, done, total) => {
    signal?.throwIfAborted();
    if (performance.now() - shownAt < INTERVAL_MS) return;
    shownAt = performance.now();
    console.error(`${what}: ${Math.min(99, Math.floor((100 * done) / Math.max(total, 1)))} %`);
  };
}

/** Shows what a command is waiting for, if that takes long. */
export function showWaits(): (why: string) => void {
  let shownAt = performance.now();
  return (why) => {
    if (performance.now() - shownAt < INTERVAL_MS) return;
    shownAt = performance.now();
    console.error(`Waiting: ${why}`);
  };
}
