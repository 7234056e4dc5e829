/**
 * Absent readers on small disks, with default settings. Source: src/verify/simulator/backlogs/.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { holderEntries } from '../../../src/verify/simulator/backlogs/holders.ts';
import { DROPS_WILLS, dropsFrom, ignoringDisk } from '../../../src/verify/simulator/backlogs/planted.ts';
import {
  NOTHING_DROPPED,
  simulateBacklogs,
} from '../../../src/verify/simulator/backlogs/simulate-backlogs.ts';

async function expectClean(from: number, to: number): Promise<void> {
  for (let seed = from; seed < to; seed += 1)
    expect({ seed, broken: (await simulateBacklogs(seed)).broken }).toEqual({ seed, broken: null });
}

test('nothing is dropped, other topics flow, and the pair stays able to synchronise', () =>
  expectClean(1, 5));

test('the same with more seeds', { tags: ['long'] }, () => expectClean(5, 200));

test.each(holderEntries.map(([kind]) => kind))('a planted drop is caught: %s', async (kind) => {
  const { broken } = await simulateBacklogs(1, dropsFrom(kind));
  expect(broken).toEqual({ promise: NOTHING_DROPPED, what: `${kind}: 1 messages are missing` });
});

test('a dropped will is caught', async () => {
  expect((await simulateBacklogs(1, DROPS_WILLS)).broken?.promise).toBe(NOTHING_DROPPED);
});

test.each(['peer', 'both'] as const)('a server that ignores a disk is caught: %s', async (which) => {
  let seed = 1;
  while (seed < 20 && (await simulateBacklogs(seed, ignoringDisk(which))).broken === null) seed += 1;
  expect(seed).toBeLessThan(20);
});
