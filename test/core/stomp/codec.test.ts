/** What STOMP's codec writes, it reads again, however the bytes are split. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  encodeStompFrame,
  fromStomp,
  STOMP_VERSIONS,
  StompDecoder,
  StompFrame,
  type StompVersion,
} from '../../../src/core/stomp/index.ts';

const text = fc.string({
  unit: fc.constantFrom('a', 'n', 'c', ':', '\\', '\n', '\r', '\0', ' ', 'ö', '😀'),
  minLength: 1,
});
const frames = fc.array(
  fc.record({
    headers: fc.array(fc.tuple(text, text)),
    body: fc.uint8Array().map((array) => Buffer.from(array)),
    after: fc.constantFrom('', '\n', '\r\n\n'),
  }),
);

function decode(version: StompVersion, stream: Buffer, step: number): StompFrame[] {
  const decoder = Object.assign(new StompDecoder(), { version, messageSizeMax: 1_000_000 });
  const found: StompFrame[] = [];
  for (let at = 0; at < stream.length; at += step) {
    decoder.push(stream.subarray(at, at + step));
    for (let next = decoder.next(); next !== null; next = decoder.next()) found.push(next);
  }
  expect(decoder.bufferedBytes).toBe(0);
  return found;
}

test.each(STOMP_VERSIONS)(
  'in version %s, no text changes the number of frames and headers',
  async (version) => {
    await fc.assert(
      fc.property(frames, fc.integer({ min: 1, max: 200 }), (drafts, step) => {
        const sent = drafts.map((one) =>
          one.body.includes(0)
            ? { ...one, headers: [...one.headers, ['content-length', `${one.body.length}`] as const] }
            : one,
        );
        const stream = Buffer.concat(
          sent.flatMap(({ headers, body, after }) => [
            encodeStompFrame(version, 'SEND', headers, body),
            Buffer.from(after),
          ]),
        );
        // Only 1.2 can carry every character but NUL.
        const essence = ({ headers, body }: Pick<StompFrame, 'headers' | 'body'>) => [
          body,
          version === '1.2' ? headers.flat().map((one) => one.replaceAll('\0', ' ')) : headers.length,
        ];
        expect(decode(version, stream, step).map(essence)).toEqual(sent.map(essence));
      }),
    );
  },
);

test('lines may end with CR LF, and a body without an end is refused at the limit', () => {
  expect(decode('1.2', Buffer.from('SEND\r\na:b:c\r\n\r\nx\0'), 1)).toMatchObject([
    { command: 'SEND', headers: [['a', 'b:c']] },
  ]);
  expect(() => decode('1.2', Buffer.from(`SEND\n\n${'x'.repeat(1_000_001)}`), 100)).toThrow(
    'amqp.messageSizeMax',
  );
});

test.each([
  [{}, 'bytes', 'TextMessage'],
  [{ 'content-length': '0' }, 'bytes', 'BytesMessage'],
  [{ 'content-length': '0' }, 'text', 'TextMessage'],
  [{ 'content-length': '0', 'content-type': 'application/json' }, 'bytes', 'TextMessage'],
  [{ 'content-length': '0', 'amq-msg-type': 'text' }, 'bytes', 'TextMessage'],
  [{ 'content-type': 'text/plain', 'amq-msg-type': 'bytes' }, 'text', 'BytesMessage'],
] as const)('%o with stomp.untypedBody=%s is a %s', (headers, untypedBody, type) => {
  expect(
    fromStomp(new StompFrame('SEND', Object.entries(headers)), {
      messageId: null,
      timestamp: 0,
      replyTo: null,
      types: { untypedBody, messageTypes: 'contentType' },
    }).type,
  ).toBe(type);
});
