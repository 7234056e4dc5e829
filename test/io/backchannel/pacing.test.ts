/** Long transfers on a calculated line with a round trip of 50 ms and an endless queue. */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { paced } from '../../../src/io/backchannel/index.ts';
import type { LineProbe } from '../../../src/ports/index.ts';

async function transfer(size: number, mbits: number, isAnswered = true) {
  const seen = { ms: 0, longestQueueMs: 0, probes: 0, isClosed: false };
  let queueMs = 0;
  const probe: LineProbe = {
    exchange: async () => {
      seen.probes += 1;
      seen.ms += queueMs + 50;
      queueMs = 0;
      return isAnswered ? { kind: 'answered', value: null } : { kind: 'silent', why: 'no response' };
    },
    close: () => void (seen.isClosed = true),
  };
  const [data, pieces] = [randomBytes(size), [] as Uint8Array[]];
  for await (const piece of paced(
    Readable.from([data.subarray(0, 99), data.subarray(99)]),
    probe,
    () => seen.ms,
  )) {
    pieces.push(piece);
    queueMs += piece.length / (mbits * 125);
    seen.longestQueueMs = Math.max(seen.longestQueueMs, queueMs);
  }
  expect(Buffer.concat(pieces).equals(data)).toBe(true);
  expect(seen.isClosed).toBe(true);
  return seen;
}

test.for([2, 20])(
  'a transfer at %i Mbit/s keeps the queue short, and uses most of the line',
  async (mbits) => {
    const { ms, longestQueueMs } = await transfer(mbits * 500_000, mbits);
    expect(longestQueueMs).toBeLessThan(150);
    expect(ms).toBeLessThan(7_000);
  },
);

test('neither a short transfer nor one without answers keeps probing', async () => {
  expect((await transfer(30_000, 2)).probes).toBe(0);
  expect((await transfer(1_000_000, 2, false)).probes).toBe(1);
});
