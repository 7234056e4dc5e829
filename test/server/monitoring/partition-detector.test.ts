/**
 * What a server learns about the other one from the share if the cable between them is cut. Source:
 * src/server/monitoring/partition-detector.ts.
 */
import { expect, test } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { isPeerActive } from '../../../src/server/monitoring/partition-detector.ts';
import { TestPair } from '../../support/memory/test-pair.ts';
import { passive } from '../../support/samples/server-status.ts';
import type { ReportedStatus } from '../../../src/reports/index.ts';

const cutOff: ReportedStatus = {
  ...passive,
  state: 'WAITING',
  isNamed: false,
  peer: { state: 'DEAD', since: 0 },
};

test('a server that is cut off sees that the other one is active, and within 10 s that it is gone', async () => {
  const pair = await TestPair.startProtected({ lock: 'witness' });
  const sees = (): boolean => {
    const { pair: own } = required(pair.secondary.server, 'the secondary');
    return isPeerActive({ ...own.status(), peer: cutOff.peer }, own.arbitration, {
      activeLockReacquisitionInterval: 1_000,
    });
  };
  pair.network.cut();
  await pair.run(20_000);
  for (let second = 0; second < 30; second += 1) {
    await pair.run(1_000);
    expect(sees(), `${second}`).toBe(true);
  }
  // Its last mark is read only after it has failed.
  await pair.run(3_000);
  pair.primary.powerLoss(90_000);
  await pair.run(10_000);
  expect(sees()).toBe(false);
});

test('a server that is cut off from the one that serves does not say that nobody does', () => {
  const lock = { ...cutOff.lock, isPeers: true };
  expect(pairVerdict({ primary: null, secondary: cutOff }).word).toBe('DOWN');
  const found = pairVerdict({ primary: null, secondary: { ...cutOff, lock } });
  expect(found.word).toBe('ALONE');
  expect(found.todo).toContain('Check the network between the two servers');
});
