/**
 * Checks that the active server makes progress during a lasting fault. The fault determines whether the standby can
 * make progress, and so which timeout applies. Rule Progress.
 */
import type { Checker, CheckerView } from './checker.ts';

/** Time for a write of the record, and for long turns of the event loop. */
const WRITE_MS = 200;
/** Time for the publisher to find the active server. */
const CONNECT_MS = 1_000;

export function activeProgress({ pair: { timing } }: CheckerView): Checker {
  const shrinkMs = timing.activeLockReacquisitionInterval + WRITE_MS;
  return {
    guarantee: 'the active server makes progress during a lasting fault',
    onLastingSample: ({ limit, entryWaitMs, publisherWaitMs }) => {
      if (limit === null) return null;
      const msMax = timing[limit] + shrinkMs;
      const waited = (ms: number): string =>
        `has waited for ${Math.round(ms)} ms; ${limit} is ${timing[limit]}`;
      if (entryWaitMs > msMax) return `an entry ${waited(entryWaitMs)}`;
      // A publisher may first wait for earlier entries: for its CONNACK, or because it is paused.
      return publisherWaitMs > 2 * msMax + CONNECT_MS ? `a publisher ${waited(publisherWaitMs)}` : null;
    },
  };
}
