/**
 * The time that many services add to a takeover: they start and stop as fast as their programs do. Source:
 * docs/features/services.md.
 */
import { expect, test } from 'vitest';
import type { ServiceDefinitions } from '../../../../src/features/services/core/index.ts';
import { singleRunner, PROGRAM_MS } from './single-runner.ts';
import { plainService } from './service-world.ts';

const COUNT = 64;

const many = (service: ServiceDefinitions[string]): ServiceDefinitions =>
  Object.fromEntries(Array.from({ length: COUNT }, (_, n) => [`s${n}`, service]));

test.each([
  ['that are only held', { ...plainService, command: [] }, 0, 0],
  ['with a program each', plainService, COUNT * PROGRAM_MS, PROGRAM_MS],
])('64 services %s', async (_, service, startMs, endMs) => {
  const { clock, runner, count } = singleRunner(many(service));
  // The first check, and the time in which the other server may still run programs.
  await clock.run(10_000 + startMs);
  expect(count()).toBe(COUNT);
  const began = clock.now();
  let tookMs = Infinity;
  void runner.handover.stopServices('role').then(() => (tookMs = clock.now() - began));
  await clock.run(5_000);
  expect(tookMs).toBeLessThanOrEqual(endMs + 1);
});

test('a switchover waits for a service that takes minutes to end, as its `stopTimeout` allows', async () => {
  const { clock, runner } = singleRunner(
    { report: { ...plainService, stopTimeout: 180_000 } },
    { programMs: 170_000 },
  );
  await clock.run(200_000);
  const began = clock.now();
  let left: unknown = null;
  void runner.handover.stopServices('role').then((names) => (left = [names, clock.now() - began]));
  await clock.run(200_000);
  expect(left).toEqual([[], 170_000]);
});
