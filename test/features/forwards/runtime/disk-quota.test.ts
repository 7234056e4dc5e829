/**
 * Forwards leave a quarter of each disk free, and drop no more messages than necessary for that. Source:
 * docs/features/forwards.md.
 */
import { expect, test } from 'vitest';
import { DiskQuota, type DiskUsage } from '../../../../src/features/forwards/runtime/disk-quota.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { Committer, publish, capacityFor } from '../../../support/memory/broker-harness.ts';

const MB = 1_000_000;
const disk = (free: number): DiskUsage => ({ free: free * MB, reusable: 0, total: 100 * MB });

/** Fills the queues `long` and `short` with the given numbers of 10 kB messages. */
function queues(counts: Readonly<Record<'long' | 'short', number>>) {
  const [clock, state] = [new SimClock(), new Committer()];
  for (const [name, count] of Object.entries(counts)) {
    const bounds = { ...capacityFor(1e6), bytes: 1e9 };
    state.commit({
      type: 'declareQueue',
      name,
      settings: { readers: 'server', filters: [name], qos: 1, bounds, failuresMax: 0 },
    });
    for (let n = 0; n < count; n += 1) state.commit(publish(name, 'x'.repeat(10_000)));
  }
  const fixture = { disks: [disk(50)], lacksRoom: false };
  const share = new DiskQuota({
    ...{ broker: state.broker, clock, disks: () => fixture.disks, isDiskFull: () => fixture.lacksRoom },
    propose: (op, done) => void clock.after(1, () => state.commit(op).forEach((outcome) => done?.(outcome))),
  });
  share.check();
  const after = async (ms: number): Promise<number[]> => {
    await clock.run(ms);
    return Object.keys(counts).map((name) => state.broker.queues.get(name)?.queue.length ?? 0);
  };
  return Object.assign(fixture, { share, after });
}

test("the standby's disk lacks 5 MB: the longest queue loses that much, although the disk shows it only later", async () => {
  const fixture = queues({ long: 3_000, short: 10 });
  expect(await fixture.after(5_000)).toEqual([3_000, 10]);
  fixture.disks = [disk(50), disk(20)];
  await fixture.after(10_000);
  fixture.disks = [disk(50), disk(25)];
  const [long, short] = await fixture.after(60_000);
  expect(long).toBeCloseTo(2_500, -1.5);
  expect(short).toBe(10);
});

test('publishers wait because of something else: small queues lose nothing, and still have space', async () => {
  const fixture = queues({ long: 50, short: 10 });
  fixture.disks = [disk(5)];
  fixture.lacksRoom = true;
  expect(await fixture.after(60_000)).toEqual([50, 10]);
  expect(fixture.share.spaceFor(0) / MB).toBeCloseTo(0.4, 1);
});

test('queues share the space that is left', () => {
  expect(queues({ long: 300, short: 100 }).share.spaceFor(3 * MB) / MB).toBeCloseTo(18.7, 0);
});
