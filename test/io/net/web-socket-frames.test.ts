/** The frames of a client's WebSocket, with the library ws as a second opinion. Source: RFC 6455 §5. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Sender } from 'ws';
import { FrameDecoder, frameHeader, OPCODE } from '../../../src/io/net/web-socket/frames.ts';

const frame = (opcode: number, payload: Uint8Array, fin = true, mask = true): Buffer =>
  Buffer.concat(Sender.frame(Buffer.from(payload), { opcode, fin, mask, readOnly: true }));

/** With lengths around those at which the header grows. */
const payloads = fc
  .tuple(fc.oneof(fc.nat(130), fc.integer({ min: 65_533, max: 65_538 })), fc.uint8Array({ minLength: 1 }))
  .map(([length, pattern]) => Buffer.alloc(length, pattern));

test('the payload and the pings are the same wherever the chunks end', async () => {
  const fragments = fc.array(fc.record({ payload: payloads, isLast: fc.boolean(), hasPing: fc.boolean() }));
  const sizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 15 }), fc.integer({ min: 1, max: 70_000 })));
  await fc.assert(
    fc.property(fragments, sizes, (sent, chunkSizes) => {
      let wire = Buffer.concat(
        sent.flatMap(({ payload, isLast, hasPing }, n) => [
          frame(sent[n - 1]?.isLast === false ? OPCODE.continuation : OPCODE.binary, payload, isLast),
          ...(hasPing ? [frame(OPCODE.ping, Buffer.from(`ping ${n}`))] : []),
        ]),
      );
      const pings: string[] = [];
      const decoder = new FrameDecoder((payload) => pings.push(String(payload)));
      const pieces = [...chunkSizes, wire.length].map((size) => {
        const chunk = wire.subarray(0, size);
        wire = wire.subarray(size);
        return decoder.decode(chunk);
      });
      expect(Buffer.concat(pieces).equals(Buffer.concat(sent.map(({ payload }) => payload)))).toBe(true);
      expect(pings).toEqual(sent.flatMap(({ hasPing }, n) => (hasPing ? [`ping ${n}`] : [])));
      expect(decoder.closing).toBe(null);
    }),
  );
});

test.each([0, 125, 126, 65_535, 65_536])('the header of a frame with %i bytes', (length) => {
  const payload = Buffer.alloc(length);
  const own = Buffer.concat([frameHeader(OPCODE.binary, length), payload]);
  expect(own.equals(frame(OPCODE.binary, payload, true, false))).toBe(true);
});

const x = Buffer.from('x');
test.each([
  ['a continuation without a beginning', frame(OPCODE.continuation, x), 1002],
  ['a message within a message', Buffer.concat([frame(2, x.subarray(1), false), frame(2, x)]), 1002],
  ['a ping in fragments', frame(OPCODE.ping, x, false), 1002],
  ['a long ping', frame(OPCODE.ping, Buffer.alloc(126)), 1002],
  ['half a close code', frame(OPCODE.close, x), 1002],
  ['a close code that may not be sent', frame(OPCODE.close, Buffer.from([3, 0xed])), 1002],
  ['a length that no number holds', Buffer.from('82ffffffffffffffffff00000000', 'hex'), 1009],
])('%s ends the WebSocket after the bytes before it', (_, wrong, code) => {
  const decoder = new FrameDecoder(() => undefined);
  const wire = Buffer.concat([frame(2, Buffer.from('before')), wrong, frame(2, Buffer.from('after'))]);
  expect(String(decoder.decode(wire))).toBe('before');
  expect(decoder.closing).toEqual({ code, violation: expect.any(String) });
});

test('a little payload among empty frames does not keep its chunk in memory', () => {
  const chunk = Buffer.concat([frame(2, x), Buffer.alloc(60_000, frame(2, x.subarray(1)))]);
  expect(new FrameDecoder(() => undefined).decode(chunk).buffer).not.toBe(chunk.buffer);
});
