/** Backchannel 2, and the reports of arriving bytes. Source: PROTOCOL.md §4, §5. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { frameBytes, frameFrom } from '../../../src/io/backchannel/index.ts';
import { PartialCopy } from '../../../src/runtime/replication/partial-copy.ts';
import { entriesFrame } from '../../support/samples/frames.ts';
import { WsPair } from './ws-pair.ts';

test('the recorded frames of format 2 keep their meaning', () => {
  const lines = readFileSync(new URL('format-2.hex', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  const frames = lines.map((line) => frameFrom(Buffer.from(line, 'hex')));
  expect(frames).toMatchObject([
    { type: 'part', key: 'claim/7', offset: 0 },
    { type: 'entries', offset: 6 },
    { type: 'received', bytes: 11 },
    { type: 'join', snapshot: { id: 'claim/2/1', taken: 3 }, part: { key: 'claim/2/1/4', offset: 8_192 } },
    { type: 'full', id: 'claim/2/1' },
    { type: 'chunk', offset: 8_192 },
    { type: 'beat', reads: 9, sync: { megabytesPerSecond: 0.25, outlook: 'tooSlow', secondsLeft: null } },
  ]);
  expect(frames.map((frame) => frameBytes(frame).toString('hex'))).toEqual(lines);
  const [part, end] = frames;
  const copy = new PartialCopy(null);
  expect(copy.complete(end)).toBeNull();
  copy.addPart(part);
  expect(copy.addPart({ ...part, key: 'claim/8', offset: 6 })).toBe(false);
  expect(String(copy.complete(end))).toBe('three pumps');
});

test.each(['off', 'required'] as const)(
  'with tls: %s, both servers learn of bytes before their frame is complete',
  async (tls) => {
    const pair = await WsPair.fresh();
    onTestFinished(pair.close);
    const options = { dialInterval: 40, tls };
    const sides = [await pair.start('primary', { options }), await pair.start('secondary', { options })];
    await pair.until(() => sides.every(({ seen }) => seen.isUp));
    for (const { channel } of sides) channel.send(entriesFrame(1, Buffer.alloc(1_000_000)));
    await pair.until(() => sides.every(({ seen }) => seen.frames.length === 1));
    for (const { seen } of sides) expect(seen.reads).toBeGreaterThan(10);
  },
);
