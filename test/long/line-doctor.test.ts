/**
 * `lockstep doctor` on lines that are slow or drop large packets. Source: docs/operate/recovery.md, "Test the line".
 *
 * @module-tag long
 */
import { describe, expect, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import {
  Backlog,
  examine,
  isRoot,
  slowPair,
  useLastRelease,
  watchStates,
} from '../support/processes/slow-pair.ts';
import { Traffic } from '../support/processes/traffic.ts';

describe.runIf(isRoot)('doctor', () => {
  test.for([2, 20, 100])('measures %i Mbit/s while a publisher goes on', async (mbits) => {
    // With a long queue, only the size of the probes limits the wait.
    const { pair, line } = await slowPair({ mbits, queueMs: 5_000, sets: ['mqtt.packetSizeMax=16 MiB'] });
    const { client } = (await Backlog.start(pair)).large;
    const longestWait = async (isOver: (count: number) => boolean): Promise<number> => {
      const waits: number[] = [];
      while (!isOver(waits.length)) {
        const sentAt = performance.now();
        await client.publishAsync('orders/timed', 'timed', { qos: 1 });
        waits.push(performance.now() - sentAt);
      }
      return Math.round(Math.max(...waits));
    };
    const before = await longestWait((count) => count === 30);
    const expectSteady = watchStates(pair);
    let isDone = false;
    const [{ finding }, during] = await Promise.all([
      examine(line, 'primary').finally(() => (isDone = true)),
      longestWait(() => isDone),
    ]);
    console.log(`${finding?.text} Longest wait: ${before} ms before, ${during} ms during the check.`);
    const speeds = [...String(finding?.text).matchAll(/([\d.]+) Mbit/g)].map(
      ([, speed]) => Number(speed) / mbits,
    );
    expect(speeds.map((ratio) => ratio > 0 && ratio < 1.2)).toEqual([true, true]);
    // A busy machine can only make the line seem slower.
    expect(Number(/round trip of (\d+) ms/.exec(String(finding?.text))?.[1])).toBeGreaterThanOrEqual(50);
    expect(finding?.gravity).toBe(mbits === 2 ? 'think' : 'fine');
    expectSteady();
  });

  test('does not take an overloaded line for one that drops large packets', async () => {
    const { pair, line } = await slowPair({ mbits: 2 });
    const backlog = await Backlog.start(pair);
    const expectSteady = watchStates(pair);
    backlog.large.start(40, 16_000, 200);
    await expect.poll(() => backlog.large.acked.size).toBeGreaterThan(20);
    const { finding } = await examine(line, 'primary');
    console.log(finding?.text);
    expect(finding?.gravity).toMatch(/fine|think/);
    expectSteady();
  });

  test.for([
    [9_000, 1_500, 1_500, 'in both directions'],
    [9_000, 8_950, 9_000, 'from the primary to the secondary'],
    [1_500, 1_500, 1_400, 'from the secondary to the primary'],
    // Not even the hellos get through.
    [1_500, 576, 576, 'in both directions'],
  ] as const)('finds an MTU of %i on a path of %i and %i', async ([mtu, primary, secondary, where]) => {
    const { pair, line } = await slowPair({ mtu });
    await pair.startBoth();
    const traffic = await Traffic.start(pair, 10);
    await line.set({ packetMax: { primary, secondary } });
    await line.reset();
    traffic.publishers[0]?.publish(20_000);
    for (const { code, report, finding } of await Promise.all(SERVERS.map((on) => examine(line, on)))) {
      expect(finding?.text).toContain(`drops large packets ${where}`);
      expect(code).toBe(13);
      expect(JSON.stringify(report)).not.toMatch(/Start (it|both)/);
    }
  });

  test('measures the line to the last release, and from it', async ({ skip }) => {
    const { pair, line } = await slowPair({ mbits: 20 });
    if (!(await useLastRelease(pair, 'secondary'))) skip();
    await pair.startBoth();
    for (const on of SERVERS) expect((await examine(line, on)).finding?.text).toMatch(/\d Mbit/);
    expect(pair.transcript()).not.toContain('LS_CHANNEL_STRANGER');
  });
});
