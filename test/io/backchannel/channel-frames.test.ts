/**
 * Frames as bytes: decoding returns the original or nothing. Source: src/io/backchannel/frame-codec.ts.
 *
 * @module-tag slow
 */
import * as fc from 'fast-check';
import { pack, Unpackr } from 'msgpackr';
import { expect, test } from 'vitest';
import { claimId, epoch, type Frame } from '../../../src/core/pair/index.ts';
import { entryFrameFrom } from '../../../src/io/backchannel/entry-frames.ts';
import { frameBytes, frameFrom, readFrame } from '../../../src/io/backchannel/frame-codec.ts';
import { entriesFrame, sampleFrames } from '../../support/samples/frames.ts';

type Value = Readonly<Record<string, unknown>>;
const isObject = (value: unknown): value is Value =>
  typeof value === 'object' && value !== null && !(value instanceof Uint8Array);

/** Returns copies of `value` with one change each, in every position, and the position. */
function* changed(value: unknown, change: (was: unknown) => unknown, at = ''): Generator<[string, unknown]> {
  if (!isObject(value)) return;
  for (const key of Object.keys(value)) {
    const copy = (put: unknown): unknown =>
      Array.isArray(value)
        ? value.map((was: unknown, index) => (String(index) === key ? put : was))
        : { ...value, [key]: put };
    yield [`${at}.${key}`, copy(change(value[key]))];
    for (const [where, inner] of changed(value[key], change, `${at}.${key}`)) yield [where, copy(inner)];
  }
}

/** Fields that may be missing or of any type. */
const MAY_BE_MISSING =
  /\.inSync\.(primary|secondary)$|\.(floor|forced|epochs)\.\w+$|^\.(lacks|has|takesClients|clients|yields|holdsUpgrade)$|^\.hello\.holdsUpgrade$|^\.hello\.yourAddress$/;

test('every frame survives its bytes', () => {
  for (const frame of Object.values(sampleFrames)) expect(frameFrom(frameBytes(frame))).toEqual(frame);
});

test('the bytes of a frame hang on no frame before: a decoder that has seen none reads them', () => {
  for (const frame of Object.values(sampleFrames)) {
    frameBytes(frame);
    expect(new Unpackr({ useRecords: false }).unpack(frameBytes(frame))).toEqual(frame);
  }
});

test('a body is not encoded: it lies in the bytes as it is, and comes out as a view of them', () => {
  for (const body of [Buffer.from('abc'), new Uint8Array([1, 2, 3]), Buffer.alloc(100_000, 7)]) {
    const bytes = frameBytes(entriesFrame(1, body));
    expect(bytes.length).toBeLessThan(body.length + 100);
    const frame = frameFrom(bytes);
    if (frame?.type !== 'entries') throw new Error('no entries');
    expect(Buffer.isBuffer(frame.body)).toBe(true);
    expect(frame.body.buffer).toBe(bytes.buffer);
    expect(Buffer.compare(frame.body, body)).toBe(0);
  }
});

const whole = fc.oneof(fc.nat(), fc.maxSafeNat());
const session = fc
  .tuple(whole, fc.string({ unit: 'grapheme', maxLength: 40 }), fc.nat(2))
  .map(([one, id, number]) => ({ epoch: epoch(one), claimId: claimId(id), number }));
const frameOfEntry = fc
  .tuple(session, whole, fc.option(fc.uint8Array({ maxLength: 300 })))
  .map(([of, number, body]): Frame =>
    body === null
      ? { type: 'durable', session: of, seq: number }
      : { type: 'entries', session: of, committed: number, body: Buffer.from(body) },
  );

/** Decodes as the earlier releases do. */
function withoutShortcut(bytes: Buffer): Frame | null {
  try {
    return readFrame(new Unpackr({ useRecords: false }).unpack(bytes));
  } catch {
    return null;
  }
}

test('the frames of an entry take the shortcut, and mean the same to every release', async () => {
  await fc.assert(
    fc.property(frameOfEntry, frameOfEntry, (frame, ofOtherSession) => {
      const bytes = frameBytes(frame);
      expect(entryFrameFrom(bytes)).toEqual(frame);
      expect(withoutShortcut(bytes)).toEqual(frame);
      expect(frameFrom(pack(frame))).toEqual(frame);
      frameBytes(ofOtherSession);
      expect(frameFrom(bytes)).toEqual(frame);
    }),
  );
});

test('the shortcut reads a damaged frame as msgpack does', async () => {
  await fc.assert(
    fc.property(frameOfEntry, fc.nat(), fc.nat(255), (frame, place, byte) => {
      const bytes = frameBytes(frame);
      const at = place % bytes.length;
      const longer = Buffer.concat([bytes, Buffer.of(byte)]);
      for (const damaged of [Buffer.from(bytes).fill(byte, at, at + 1), bytes.subarray(0, at), longer])
        expect(frameFrom(damaged)).toEqual(withoutShortcut(damaged));
    }),
    { numRuns: 2_000 },
  );
});

test('a frame with any field missing is refused', () => {
  for (const frame of Object.values(sampleFrames))
    for (const [where, value] of changed(frame, () => undefined))
      if (!MAY_BE_MISSING.test(where))
        expect([frame.type, where, readFrame(value)]).toEqual([frame.type, where, null]);
});

test('a frame with any field of another kind is refused', () => {
  const otherKind = (was: unknown): unknown => (typeof was === 'number' ? String(was) : -1);
  for (const frame of Object.values(sampleFrames))
    for (const [where, value] of changed(frame, otherKind))
      expect([frame.type, where, readFrame(value)]).toEqual([frame.type, where, null]);
});

test('numbers that are not whole, and words that are none of ours, are refused', () => {
  for (const number of [-1, 0.5, NaN, Infinity, 2 ** 53])
    expect(readFrame({ ...sampleFrames.beat, number })).toBe(null);
  for (const type of ['', 'nonsense', '__proto__', 'constructor', 7, null])
    expect(readFrame({ type })).toBe(null);
  const { hello } = sampleFrames.hello;
  expect(readFrame({ type: 'hello', hello: { ...hello, protocol: 2 } })).toBe(null);
  expect(readFrame({ type: 'hello', hello: { ...hello, server: 'tertiary' } })).toBe(null);
});

test('whatever the bytes, reading them neither throws nor makes a frame up', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => frameFrom(Buffer.from(bytes)) === null),
  );
  await fc.assert(fc.property(fc.anything(), (value) => readFrame(value) === null));
  // Changes some bytes of valid frames. The result must be a frame or nothing, without an exception.
  const bytes = Object.values(sampleFrames).map(frameBytes);
  await fc.assert(
    fc.property(fc.constantFrom(...bytes), fc.nat(), fc.nat(255), (good, at, byte) => {
      const bad = Buffer.from(good);
      bad[at % bad.length] = byte;
      frameFrom(bad);
    }),
    { numRuns: 5_000 },
  );
  expect(frameFrom(Buffer.from(pack([1, 2])))).toBe(null);
});
