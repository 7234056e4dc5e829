/**
 * A few generated workloads against servers with 512 MiB. Source: docs/internals/testing.md, "Generated workloads".
 *
 * @module-tag integration
 */
import { expect, onTestFinished, test } from 'vitest';
import { LimitedPair } from '../../scripts/workloads/limited-pair.ts';
import { runWorkload } from '../../scripts/workloads/run.ts';
import { drawWorkload, workloadText } from '../../scripts/workloads/workload.ts';
import { platform } from '../../src/io/platform/index.ts';
import { canMount } from '../support/machines/small-disks.ts';

/** Transactions with a takeover; large messages for slow readers, with TLS; large uploads; one message for 100 slow readers. */
const SEEDS = [3, 10, 28, 25];

for (const workload of SEEDS.map(drawWorkload))
  test.runIf(canMount)(`no server ends, and every message arrives: ${workloadText(workload)}`, async () => {
    const pair = await LimitedPair.start({ memoryMib: 512, sets: [] });
    onTestFinished(() => pair.close());
    const { failure, log } = await runWorkload(workload, pair);
    expect(failure, log).toBeNull();
  });

test.runIf(process.platform === 'linux' && Number.parseInt(process.versions.node) >= 26)(
  'the allocator can be told to return freed memory',
  () => expect(platform.allocator()).not.toBeNull(),
);
