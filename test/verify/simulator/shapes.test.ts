/**
 * Heavy work of each kind, in generated shapes. Source: src/verify/simulator/shapes/.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import type { Plant } from '../../../src/verify/simulator/pair/plant.ts';
import { simulate } from '../../../src/verify/simulator/runs/simulate.ts';
import { SHAPE_PLANTS } from '../../../src/verify/simulator/shapes/planted.ts';
import { simulateShape } from '../../../src/verify/simulator/shapes/simulate-shape.ts';
import { WORKLOADS, type WorkloadName } from '../../../src/verify/simulator/shapes/workloads.ts';

for (const workload of Object.keys(WORKLOADS) as WorkloadName[]) {
  test(`${workload}: many messages for many recipients keep all guarantees`, async () => {
    expect((await simulateShape(workload, 3)).broken).toBeNull();
  });

  test(`${workload}: so do other shapes`, { tags: ['long'] }, async () => {
    for (let seed = 4; seed < 10; seed += 1)
      expect({ seed, ...(await simulateShape(workload, seed)) }).toMatchObject({ broken: null });
  });
}

test.each(Object.entries(SHAPE_PLANTS))(
  'a planted bug is caught: %s',
  async (_, { workload, seed, breaks, plant }) => {
    let promise = '';
    // Every third seed has the same kind of shape.
    for (let next = seed; next < seed + 30 && !breaks.test(promise); next += 3)
      promise = (await simulateShape(workload, next, plant)).broken?.promise ?? '';
    expect(promise).toMatch(breaks);
  },
);

test(
  'all guarantees hold under faults if work pauses after every few steps',
  { tags: ['long'] },
  async () => {
    const plant: Plant = { opened: ({ turns }) => void (turns.scale = 0.002) };
    for (let seed = 1; seed <= 16; seed += 1) {
      const clients = { hasQueues: true, hasJms: seed % 2 === 0, hasOperator: seed % 3 === 0 };
      const { broken } = await simulate(seed, { safetyMs: 15_000, plant, ...clients });
      expect({ seed, broken }).toEqual({ seed, broken: null });
    }
  },
);
