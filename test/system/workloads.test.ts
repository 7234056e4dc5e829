/**
 * A few generated workloads against servers with 512 MiB. Source: docs/internals/testing.md, "Generated workloads".
 *
 * @module-tag integration
 */
import { expect, onTestFinished, test } from 'vitest';
import { LimitedPair } from '../../scripts/workloads/limited-pair.ts';
import { runWorkload } from '../../scripts/workloads/run.ts';
import { drawWorkload, UNLIMITED, workloadText, type Workload } from '../../scripts/workloads/workload.ts';
import { platform } from '../../src/io/platform/index.ts';
import { canMount } from '../support/machines/small-disks.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { expectEqualStores } from './stores/open.ts';

/** Transactions with a takeover; large messages for slow readers, with TLS; large uploads; one message for 100 slow readers. */
const SEEDS = [3, 10, 28, 117];
const SHORT_SEEDS = [3, 117];

for (const workload of SEEDS.map(drawWorkload))
  test.runIf(canMount)(
    `no server ends, and every message arrives: ${workloadText(workload)}`,
    { tags: SHORT_SEEDS.includes(workload.seed) ? [] : ['long'] },
    async () => {
      const pair = await LimitedPair.start({ memoryMib: 512, sets: [] });
      onTestFinished(() => pair.close());
      const { failure, log } = await runWorkload(workload, pair);
      expect(failure, log).toBeNull();
    },
  );

test.runIf(process.platform === 'linux')('the allocator can be told to return freed memory', () =>
  expect(platform.allocator()).not.toBeNull(),
);

const USUAL: Workload = {
  ...{ seed: 0, producerProtocol: 'stomp', consumerProtocol: 'stomp', hasTls: false, transaction: null },
  ...{ producers: 4, count: 1, size: 4, audience: 'workers', consumers: 4, prefetch: UNLIMITED },
  ...{ holds: false, givesBack: false, hasSlowReaders: false, hasSlowUploads: false },
  takeover: { kind: 'switchover', at: 0.3 },
};
const CASES: readonly Partial<Workload>[] = [
  { audience: 'absent', consumerProtocol: 'mqtt5', consumers: 100, count: 1_000, transaction: 1_000 },
  { audience: 'connected', consumers: 10, size: 15_000_000, hasSlowReaders: true },
  { count: 6_000, holds: true, givesBack: true },
];

for (const old of ['primary', 'secondary'] as const)
  for (const workload of CASES.map((one) => ({ ...USUAL, ...one })))
    test.runIf(canMount)(
      `the stores are equal if the ${old} has the last release: ${workloadText(workload)}`,
      { tags: old === 'primary' && workload.holds ? [] : ['long'] },
      async ({ skip }) => {
        const program = (await releasedProgram(LAST_RELEASE)) ?? skip();
        const pair = await LimitedPair.start({
          memoryMib: 4096,
          sets: ['memory.sizeMax=1 GiB'],
          programs: { [old]: program },
        });
        onTestFinished(() => pair.close());
        const { failure, log } = await runWorkload(workload, pair);
        expect(failure, log).toBeNull();
        await expectEqualStores(pair.pair);
      },
    );
