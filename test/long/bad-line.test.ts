/**
 * A real pair on a line that is overloaded, keeps breaking, or is half broken. Source: PROTOCOL.md §2 Progress, §5.
 *
 * @module-tag long
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import {
  Backlog,
  isRoot,
  MIB,
  slowPair,
  useLastRelease,
  watchStates,
} from '../support/processes/slow-pair.ts';

describe.runIf(isRoot)('a bad line', () => {
  test.for([
    ['full', 20, 960, MIB / 16],
    ['delta', 20, 960, MIB / 16],
    ['full', 2, 1, 5 * MIB],
    ['delta', 2, 1, 5 * MIB],
  ] as const)(
    'resets every 10 s do not stop a %s synchronisation at %i Mbit/s of %i × %i bytes',
    async ([kind, mbits, count, bytes]) => {
      const { pair, line } = await slowPair({ mbits, sets: ['mqtt.packetSizeMax=16 MiB'] });
      const backlog = await Backlog.start(pair, kind);
      await backlog.add(count, bytes);
      const timer = setInterval(() => void line.reset(), 10_000);
      onTestFinished(() => clearInterval(timer));
      const ms = await backlog.synchronise((count * bytes) / (mbits * 125));
      clearInterval(timer);
      const ratio = (await line.set({})).primary / (count * bytes);
      console.log(`Synchronised in ${ms} ms. The line carried ${ratio.toFixed(2)} times the messages.`);
      expect(pair.server('primary').lines.filter((one) => one.includes('is DEAD')).length).toBeGreaterThan(1);
      expect(ratio).toBeLessThan(1.5);
      await backlog.expectAfterFailover();
    },
  );

  test.for([
    ['drops jumbo frames', 9_000, 8_950, 8_950],
    ['drops packets above 1,400 bytes', 1_500, 1_400, 1_400],
    ['works only towards the standby', 1_500, 1_500, 0],
    ['works only towards the active server', 1_500, 0, 1_500],
  ] as const)('clients wait only once if the line %s', async ([, mtu, primary, secondary]) => {
    const { pair, line } = await slowPair({ mbits: 20, mtu });
    const backlog = await Backlog.start(pair);
    await line.set({ packetMax: { primary, secondary } });
    const firstMs = await backlog.add(1, 20_000);
    const since = performance.now();
    const { length } = pair.server('primary').lines;
    backlog.large.start(2, 20_000);
    await expect.poll(() => backlog.large.acked.size).toBeGreaterThan(30);
    const laterMs = Math.round(backlog.small.longestGap(since));
    expect(await pair.state('secondary')).toMatch(/WAITING|PASSIVE_SYNC/);
    // Only in this state do clients wait for the standby again.
    expect(pair.server('primary').states(length)).not.toContain('ACTIVE');
    await line.set({ packetMax: { primary: mtu, secondary: mtu } });
    console.log(`First wait: ${firstMs} ms. Longest later gap: ${laterMs} ms.`);
    await pair.waitUntilProtected();
    expect(pair.server('secondary').states().join()).not.toMatch(/ACTIVE|STANDALONE/);
    await backlog.expectAfterFailover();
  });

  test.for([
    [2, 'default', 200, 10],
    [2, 'default', 6_000, 5],
    [20, 'short', 200, 40],
  ] as const)(
    'producers are slowed down to %i Mbit/s, with %s timeouts and a queue of %i ms',
    async ([mbits, timeouts, queueMs, mebibytes]) => {
      const { pair } = await slowPair({ mbits, timeouts, queueMs });
      const backlog = await Backlog.start(pair);
      const expectSteady = watchStates(pair);
      const [ms] = await Promise.all([
        backlog.add(mebibytes * 64, MIB / 64),
        expect.poll(async () => (await pair.status('primary'))?.replication?.isThrottling).toBe(true),
      ]);
      const used = (mebibytes * MIB) / ms / 125;
      console.log(
        `${used.toFixed(1)} Mbit/s. Longest gap of another client: ${Math.round(backlog.small.longestGap())} ms.`,
      );
      expectSteady();
      await backlog.expectAfterFailover();
    },
  );

  test.for(SERVERS)(
    'a pair whose %s runs the last release carries a large message',
    async (older, { skip }) => {
      const { pair } = await slowPair({ mbits: 20, sets: ['mqtt.packetSizeMax=16 MiB'] });
      if (!(await useLastRelease(pair, older))) skip();
      const backlog = await Backlog.start(pair, 'full');
      await backlog.add(48, MIB / 16);
      const syncMs = await backlog.synchronise(1_500);
      const expectSteady = watchStates(pair);
      console.log(`Synchronisation: ${syncMs} ms. Message: ${await backlog.add(1, 3 * MIB)} ms.`);
      expectSteady();
      await backlog.expectAfterFailover();
    },
  );
});
