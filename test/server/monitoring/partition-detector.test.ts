/**
 * What a server learns about the other one from the share if the cable between them is cut. Source:
 * src/server/monitoring/partition-detector.ts.
 */
import { expect, test } from 'vitest';
import { pairVerdict, type ReportedStatus } from '../../../src/core/verdict/index.ts';
import type { Mark } from '../../../src/core/pair/index.ts';
import { PartitionDetector } from '../../../src/server/monitoring/partition-detector.ts';
import { active, passive } from '../../support/samples/server-status.ts';

const cutOff: ReportedStatus = {
  ...passive,
  state: 'WAITING',
  isNamed: false,
  peer: { state: 'DEAD', since: 0 },
};
const mark = (at: string): Mark => ({ holder: 'primary', stamp: active.stamp, at });

test('while the other server goes on writing its mark, it serves; when the mark stands still, it does not', () => {
  const peer = new PartitionDetector();
  const sees = (at: string, now: number, standing = cutOff): boolean =>
    peer.isPeerActive(standing, mark(at), now);
  // An earlier mark means nothing.
  expect(sees('02:37:00', 0)).toBe(false);
  expect(sees('02:37:05', 5_000)).toBe(true);
  expect(sees('02:37:05', 15_000)).toBe(true);
  expect(sees('02:37:05', 20_000)).toBe(false);
  expect(sees('02:37:21', 21_000)).toBe(true);
  // The record still names this server, so it may take over.
  expect(sees('02:37:22', 22_000, { ...cutOff, isNamed: true })).toBe(false);
  expect(peer.isPeerActive(cutOff, { ...mark('02:37:23'), holder: 'secondary' }, 60_000)).toBe(false);
});

test('a server that is cut off from the one that serves does not say that nobody does', () => {
  const lock = { ...cutOff.lock, isPeers: true };
  expect(pairVerdict({ primary: null, secondary: cutOff }).word).toBe('DOWN');
  const found = pairVerdict({ primary: null, secondary: { ...cutOff, lock } });
  expect(found.word).toBe('ALONE');
  expect(found.todo).toContain('Check the network between the two servers');
});
