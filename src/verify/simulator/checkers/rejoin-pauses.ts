/** Checks that a standby that keeps clients waiting again and again rejoins after growing pauses. Rule Progress. */
import type { Checker, CheckerView } from './checker.ts';

export function rejoinPauses({ pair }: CheckerView): Checker {
  const { ackTimeout } = pair.timing;
  let failures = 0;
  let failedAt = 0;
  let active = -1;
  /** The wait at the last sample in which a server was ACTIVE; null if none is now. */
  let waitMs: number | null = null;
  return {
    guarantee: 'a standby that keeps failing rejoins after growing pauses',
    onLastingSample: ({ limit, entryWaitMs }) => {
      if (limit === null) return null;
      const before = waitMs;
      const now = pair.states.split('/').indexOf('ACTIVE');
      waitMs = now < 0 ? null : entryWaitMs;
      // After a takeover, the standby is the other server.
      if (now >= 0 && now !== active) [active, failures] = [now, 0];
      if (waitMs === null && before !== null && before > ackTimeout / 4) {
        failures += 1;
        failedAt = pair.clock.now();
      }
      const pauseMs = pair.clock.now() - failedAt;
      return waitMs !== null && pauseMs < (failures - 1) * ackTimeout
        ? `the standby rejoined ${Math.round(pauseMs)} ms after it had kept clients waiting ${failures} times`
        : null;
    },
  };
}
