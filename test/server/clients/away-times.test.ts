/** Which times since which clients are away are true. */
import { expect, test } from 'vitest';
import { AwayTimes } from '../../../src/server/clients/away-times.ts';

test('a start after an outage is no time at which a client left, also for the next active server', () => {
  const notes = new Map<string, string>();
  const serverAfter = (outageMs: number | null, claimedAt: number): AwayTimes => {
    const times = new AwayTimes({
      metadata: {
        read: (name) => notes.get(name) ?? null,
        write: (name, text) => void notes.set(name, text),
      },
      outageMs: () => outageMs,
      isAnyClientAway: () => true,
    });
    times.onClaimed(claimedAt);
    times.update(true);
    return times;
  };
  serverAfter(null, 1_000);
  serverAfter(600_000, 2_000);
  const last = serverAfter(3_000, 3_000);
  expect([1_000, 2_000, 3_000, 1_500, null].filter((at) => last.isUnknown(at))).toEqual([1_000, 2_000]);
});
