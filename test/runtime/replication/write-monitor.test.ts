/** A slow disk is noticed even if the process spends its time blocked, and not idle. Source: PROTOCOL.md §2 Crawl. */
import { expect, test } from 'vitest';
import { WriteMonitor } from '../../../src/runtime/replication/write-monitor.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

test.each([
  ['idle', 1_000],
  ['blocked', 1_000],
  ['busy', null],
] as const)('writes of a second while the process is %s count as %s ms', async (state, expected) => {
  const base = new SimClock();
  const timeIf = (is: string) => () => (state === is ? base.now() : 0);
  const clock = Object.assign(base, { idleMs: timeIf('idle'), blockedMs: timeIf('blocked') });
  const times = { diskTimeout: 5_000, ackTimeout: 3_000 };
  const writes = new WriteMonitor({
    clock,
    log: { write: () => undefined },
    times,
    emit: () => undefined,
    otherWrites: async () => undefined,
  });
  const seen = [];
  for (let second = 1; second <= 15; second += 1) {
    writes.begin('append');
    await clock.run(1_000);
    writes.end('append');
    writes.sample();
    seen.push(writes.slowMs);
  }
  expect([seen[9], seen[14]]).toEqual([null, expected]);
});
