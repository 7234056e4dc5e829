/**
 * A few generated workloads against servers with 512 MiB. Source: docs/internals/testing.md, "Generated workloads".
 *
 * @module-tag integration
 */
import { expect, onTestFinished, test } from 'vitest';
import { LimitedPair } from '../../scripts/workloads/limited-pair.ts';
import { runWorkload } from '../../scripts/workloads/run.ts';
import { drawWorkload, workloadText } from '../../scripts/workloads/workload.ts';
import { canMount } from '../support/machines/small-disks.ts';

const SEEDS = [1, 2, 3];

for (const workload of SEEDS.map(drawWorkload))
  test.runIf(canMount)(`no server ends, and every message arrives: ${workloadText(workload)}`, async () => {
    const pair = await LimitedPair.start({ memoryMib: 512, sets: [] });
    onTestFinished(() => pair.close());
    const { failure, log } = await runWorkload(workload, pair);
    expect(failure, log).toBeNull();
  });
