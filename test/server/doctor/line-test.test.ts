/** The test of the line and its finding, on a calculated line. Source: docs/operate/recovery.md, "Test the line". */
import { expect, test } from 'vitest';
import { lineFinding } from '../../../src/core/doctor/index.ts';
import type { LineProbe } from '../../../src/ports/index.ts';
import { LineTest } from '../../../src/server/doctor/line-test.ts';

type Fails = (probe: Readonly<{ out: number; back: number; number: number }>) => boolean;

async function examine(mbits: readonly [out: number, back: number], fails: Fails = () => false) {
  let [now, number, longestMs] = [0, 0, 0];
  const exchange: LineProbe['exchange'] = async ({ out, back }, timeoutMs) => {
    const ms = (out / mbits[0] + back / mbits[1]) / 125;
    longestMs = Math.max(longestMs, ms);
    now += 20 + ms;
    return fails({ out, back, number: ++number }) || ms > timeoutMs
      ? { kind: 'silent', why: 'no response' }
      : { kind: 'answered', value: null };
  };
  const result = await new LineTest({ exchange, close: () => undefined }, { now: () => now }).run();
  const sizeLimits = { 'mqtt.packetSizeMax': 2 ** 20, 'amqp.messageSizeMax': 2 ** 24 };
  return {
    longestMs,
    ...lineFinding(result, { server: 'primary', peerHost: 'b', ackDelayMax: 30_000, sizeLimits }),
  };
}

test('each direction is measured with short probes, and the slower one decides', async () => {
  const slow = await examine([100, 2]);
  expect(slow.text).toMatch(
    /20 ms.*about 100 Mbit.s to the secondary.*about 2 Mbit.*67 s, which is more than/,
  );
  expect(slow.remedy).toContain('lower amqp.messageSizeMax to 3 MiB, or raise timing.ackDelayMax to 135 s');
  expect(slow.longestMs).toBeLessThan(100);
  expect(await examine([10_000, 20])).toMatchObject({
    gravity: 'fine',
    text: expect.stringContaining('at least'),
  });
  expect((await examine([0.05, 0.05])).text).toContain('about 0.05 Mbit/s');
});

test.for<[string, Fails]>([
  ['drops large packets from the primary to the secondary', ({ out }) => out > 8_900],
  ['drops large packets from the secondary to the primary', ({ back }) => back > 1_300],
  ['drops large packets in both directions', ({ out, back }) => out + back > 1_300],
])('a line %s', async ([text, fails]) => {
  expect(await examine([0.5, 100], fails)).toMatchObject({
    gravity: 'repair',
    text: expect.stringContaining(text),
  });
});

test('neither a reset nor a cut at any moment is blamed on the size of packets', async () => {
  for (let at = 1; at < 16; at += 1) {
    expect((await examine([20, 20], ({ number }) => number === at)).gravity).not.toBe('repair');
    expect((await examine([20, 20], ({ number }) => number >= at)).text).toMatch(/^Could not check/);
  }
});
