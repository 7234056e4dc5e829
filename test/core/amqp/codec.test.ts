/** The codec for AMQP values. A property test that fails prints its seed. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  amqp,
  AmqpReader,
  AmqpViolation,
  AmqpWriter,
  decodeAmqpValue,
  encodeAmqpValue,
  type AmqpValue,
} from '../../../src/core/amqp/index.ts';
import { anyValue } from './values.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

test('every value comes back with its type, and is skipped by its length', async () => {
  await fc.assert(
    fc.property(anyValue, (value) => {
      const bytes = encodeAmqpValue(value);
      expect(decodeAmqpValue(bytes)).toEqual(value);
      const reader = new AmqpReader(Buffer.concat([bytes, bytes]));
      reader.skip();
      expect(reader.at).toBe(bytes.length);
    }),
    { numRuns: 300 },
  );
});

test('a value that is cut anywhere is refused, even if the buffer has the rest', async () => {
  await fc.assert(
    fc.property(anyValue, fc.nat(), (value, cut) => {
      const bytes = encodeAmqpValue(value);
      const reader = (): AmqpReader => new AmqpReader(bytes, 0, cut % bytes.length);
      expect(() => reader().value()).toThrow(AmqpViolation);
      expect(() => reader().skip()).toThrow(AmqpViolation);
    }),
  );
});

test('what a writer has handed out stays unchanged while it grows', async () => {
  await fc.assert(
    fc.property(fc.array(anyValue, { maxLength: 8 }), (values) => {
      const writer = new AmqpWriter(16);
      expect(values.map((value) => writer.value(value).take()).map(decodeAmqpValue)).toEqual(values);
    }),
    { numRuns: 30 },
  );
});

// The first form is the one that is written.
test.each<[AmqpValue, string[]]>([
  [true, ['41', '5601']],
  [amqp.uint(0), ['43', '5200', '7000000000']],
  [amqp.uint(256), ['7000000100']],
  [amqp.ulong(255), ['53ff', '8000000000000000ff']],
  [amqp.byte(-1), ['51ff']],
  [amqp.short(-2), ['61fffe']],
  [amqp.int(-128), ['5480', '71ffffff80']],
  [amqp.long(-129), ['81ffffffffffffff7f']],
  [amqp.float(5.5), ['7240b00000']],
  [amqp.timestamp(1_311_704_463_521), ['830000013167adb8a1']],
  ['€', ['a103e282ac', 'b100000003e282ac']],
  [amqp.list([]), ['45', 'c00100', 'd00000000400000000']],
  [amqp.fields([['a', null]]), ['c10502a3016140', 'd10000000800000002a3016140']],
  [
    amqp.array('symbol', [amqp.symbol('a')]),
    ['e00701b30000000161', 'e00401a30161', 'f00000000700000001a30161'],
  ],
  [amqp.described(0x24, amqp.list([])), ['00532445']],
])('%o has the encodings %s', (value, forms) => {
  expect(encodeAmqpValue(value).toString('hex')).toBe(forms[0]);
  for (const form of forms) expect(decodeAmqpValue(hex(form))).toEqual(value);
});

test('the readers for fields take every width, and give null after the end of their list', () => {
  const numbers = [
    amqp.byte(-1),
    amqp.short(-2),
    amqp.int(-3),
    amqp.int(-300),
    amqp.long(-(2 ** 40)),
    amqp.ulong(0),
  ];
  const more = [amqp.ulong(7), amqp.ulong(2 ** 50), amqp.ushort(9), amqp.timestamp(-5)];
  const reader = new AmqpReader(
    encodeAmqpValue(amqp.list([amqp.list([...numbers, ...more]), amqp.symbol('key')])),
  );
  reader.openList();
  const outer = reader.openList();
  const read = Array.from({ length: 11 }, () => reader.number());
  expect(read).toEqual([-1, -2, -3, -300, -(2 ** 40), 0, 7, 2 ** 50, 9, -5, null]);
  reader.close(outer);
  expect([reader.skipIfText('kez'), reader.skipIfText('key'), reader.text()]).toEqual([false, true, null]);
  expect(decodeAmqpValue(new AmqpWriter().timestamp(-5).take())).toEqual(amqp.timestamp(-5));
});

test.each([
  ['an unknown code', '57'],
  ['a boolean of 2', '5602'],
  ['a string that is not UTF-8', 'a102c328'],
  ['a char beyond Unicode', '7300110000'],
  ['a key without a value', 'c1020140'],
  ['a list with more items than bytes', 'c0020240'],
  ['a list with more bytes than items', 'c003014040'],
  ['a length of 4 GiB', 'b0ffffffff00'],
  ['four billion nulls in five bytes', 'f000000005ffffffff40'],
  ['a million descriptors', '00'.repeat(1_000_000)],
])('%s is refused', (_, bytes) => {
  expect(() => decodeAmqpValue(hex(bytes))).toThrow(AmqpViolation);
});

test('values nest 32 levels deep, and no deeper', () => {
  const nested = (depth: number): AmqpValue => (depth === 0 ? null : amqp.list([nested(depth - 1)]));
  expect(decodeAmqpValue(encodeAmqpValue(nested(32)))).toEqual(nested(32));
  expect(() => decodeAmqpValue(encodeAmqpValue(nested(33)))).toThrow('the limit is 32 levels');
});

test('the limit on values counts all arrays together', () => {
  const nulls = 'f0 00000005 00010000 40';
  expect(decodeAmqpValue(hex(nulls))).toMatchObject({ value: { length: 65_536 } });
  expect(() => decodeAmqpValue(hex(`c0 15 02 ${nulls} ${nulls}`))).toThrow('too many values');
});
