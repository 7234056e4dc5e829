/**
 * What `doctor` says about the timeouts after pauses of each kind. Source:
 * docs/operate/doctor.md, "Timeouts".
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parsePauses, timeoutsFinding } from '../../../src/core/doctor/index.ts';
import { pairOptions, SHORT_TIMEOUTS } from '../../../src/core/pair/index.ts';
import type { Pauses } from '../../../src/reports/index.ts';
import type { PauseKind } from '../../../src/base/index.ts';

const SETS = {
  default: {
    ...SHORT_TIMEOUTS,
    pingInterval: 500,
    peerTimeout: 3_000,
    ackTimeout: 5_000,
    keeperTimeout: 2_000,
  },
  short: SHORT_TIMEOUTS,
};
const WEEK_MS = 7 * 86_400_000;
const pausesOf = (longest: Partial<Pauses['longestMs']>, watchedMs = WEEK_MS): Pauses => ({
  watchedMs,
  longestMs: { process: 20, keeper: 0, heartbeat: 5, disk: 30, lock: 0, ...longest },
});

test.each<[keyof typeof SETS, PauseKind, number, string, RegExp]>([
  [
    'default',
    'process',
    300,
    'fine',
    /short ones would be safe.* 300 ms, in the secondary's process.* allow 800 ms\.$/,
  ],
  ['default', 'process', 500, 'fine', /short ones would leave little margin/],
  ['default', 'process', 674, 'fine', /would be too short.* allow 800 ms.* up to 400 ms count as safe/],
  ['default', 'process', 1_200, 'fine', /short ones would be too short/],
  ['default', 'process', 2_000, 'think', /too short for these machines.*From 2\.5 s on.*timing\.peerTimeout/],
  ['default', 'heartbeat', 900, 'fine', /would be too short.*heartbeats to the secondary/],
  ['default', 'disk', 900, 'fine', /would be safe/],
  ['default', 'disk', 1_900, 'fine', /would be too short.*secondary's disk/],
  ['default', 'lock', 400, 'fine', /would be too short.*witness's answers/],
  ['short', 'process', 100, 'fine', /^The timeouts are safe/],
  ['short', 'process', 500, 'fine', /^The timeouts leave little margin/],
  ['short', 'process', 700, 'think', /too short for these machines/],
  ['short', 'keeper', 700, 'think', /lock keeper.*timing\.keeperTimeout/],
  ['short', 'disk', 2_500, 'think', /removal of the standby.*timing\.ackTimeout/],
])('%s timeouts, and a pause of the %s of %d ms: %s', (set, kind, ms, gravity, words) => {
  const pauses = { primary: pausesOf({}), secondary: pausesOf({ [kind]: ms }) };
  const found = timeoutsFinding({ timing: SETS[set], lock: 'witness', pauses });
  expect(`${found.text} ${found.remedy}`.trim()).toMatch(words);
  expect(found.gravity).toBe(gravity);
});

test('a pause of a whole machine is named as that of its process, with every timeout that it exceeds', () => {
  const pauses = {
    primary: pausesOf({ process: 1_200, keeper: 1_200, lock: 1_200 }),
    secondary: pausesOf({ heartbeat: 1_500 }),
  };
  expect(timeoutsFinding({ timing: SETS.short, lock: 'witness', pauses })).toMatchObject({
    text: expect.stringContaining("1.2 s, in the primary's process"),
    remedy: expect.stringContaining('timing.peerTimeout and timing.keeperTimeout'),
  });
});

test('a short observation and a server without measurements are named', () => {
  const { text } = timeoutsFinding({
    timing: SETS.default,
    lock: 'share',
    pauses: { primary: pausesOf({}, 300_000) },
  });
  expect(text).toMatch(/last 5 minutes.*secondary are not included.*Check again/);
  expect([undefined, { watchedMs: 1, longestMs: {} }, pausesOf({})].map(parsePauses)).toEqual([
    null,
    null,
    pausesOf({}),
  ]);
});

test('the manual has the values of both sets', () => {
  const manual = readFileSync(new URL('../../../docs/operate/doctor.md', import.meta.url), 'utf8');
  for (const [key, ms] of Object.entries(SHORT_TIMEOUTS))
    for (const value of [ms, pairOptions[key as keyof typeof SHORT_TIMEOUTS].default])
      expect(manual).toMatch(new RegExp(`profiles set.* timing\\.${key}=${value}\\b`));
});
