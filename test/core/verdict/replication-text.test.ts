/** What the verdict says about a synchronisation and a slow line. Source: docs/operate/status.md. */
import { expect, test } from 'vitest';
import { adviceFor, pairVerdict } from '../../../src/core/verdict/index.ts';
import { active, passive } from '../../support/samples/server-status.ts';

test.each([
  ['catchingUp', '40 %, 1.9 MiB/s, about 8 s left', /^Wait/],
  ['tooSlow', "can't catch up: it copies 1.9 MiB/s, and clients add 2.9 MiB/s", /^Reduce the load/],
  ['stalled', 'stalled', /^Run lockstep doctor, which finds a line that drops large packets/],
  ['paused', 'paused after repeated failures, 8 s left', /clean restart of the secondary ends the pause/],
] as const)('either server explains the outlook %s', (outlook, why, todo) => {
  const sync = {
    percent: 40,
    megabytesPerSecond: 2,
    incomingMegabytesPerSecond: 3,
    entriesToGo: 9,
    secondsLeft: 8,
    outlook,
  };
  for (const found of [
    pairVerdict({ primary: { ...active, state: 'ACTIVE_SYNC', sync }, secondary: null }),
    pairVerdict({ primary: null, secondary: { ...passive, state: 'PASSIVE_SYNC', sync } }),
  ]) {
    expect(found.why).toContain(why);
    expect(found.todo).toMatch(todo);
  }
});

test('a line that slows down producers is shown, and the pair stays protected', () => {
  const replication = {
    ackDelayMs: 900,
    stalledMs: 50,
    waitsFor: 'line',
    isThrottling: true,
    bytesPerSecond: 2e6,
  } as const;
  const pair = { primary: { ...active, replication }, secondary: passive };
  const verdict = pairVerdict(pair);
  expect(verdict.word).toBe('PROTECTED');
  expect(adviceFor({ ...pair, verdict, now: 0 }).problems.join()).toMatch(
    /slowed down by the line.* 1.9 MiB\/s/,
  );
});
