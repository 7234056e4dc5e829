/** Generates AMQP values of every type. */
import * as fc from 'fast-check';
import { amqp, type AmqpValue } from '../../../src/core/amqp/index.ts';

type Values = fc.Arbitrary<AmqpValue>;

const bytes = (minLength: number, maxLength = minLength): fc.Arbitrary<Buffer> =>
  fc.uint8Array({ minLength, maxLength }).map((array) => Buffer.from(array));
const signed = (bits: number): fc.Arbitrary<number> =>
  fc.integer({ min: -(2 ** (bits - 1)), max: 2 ** (bits - 1) - 1 });
const unsigned = (bits: number): fc.Arbitrary<number> => fc.integer({ min: 0, max: 2 ** bits - 1 });
const long = fc.oneof(fc.bigInt(-200n, 200n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n));
const fixed = (type: 'uuid' | 'decimal32' | 'decimal64' | 'decimal128', size: number): Values =>
  bytes(size).map((value) => ({ type, value }));

const SCALARS = {
  null: fc.constant(null),
  boolean: fc.boolean(),
  ubyte: unsigned(8).map(amqp.ubyte),
  ushort: unsigned(16).map(amqp.ushort),
  uint: fc.oneof(unsigned(9), unsigned(32)).map(amqp.uint),
  ulong: fc.oneof(fc.bigInt(0n, 300n), fc.bigInt(0n, 2n ** 64n - 1n)).map(amqp.ulong),
  byte: signed(8).map(amqp.byte),
  short: signed(16).map(amqp.short),
  int: fc.oneof(signed(9), signed(32)).map(amqp.int),
  long: long.map(amqp.long),
  timestamp: long.map(amqp.timestamp),
  float: fc.float().map(amqp.float),
  double: fc.double().map(amqp.double),
  decimal32: fixed('decimal32', 4),
  decimal64: fixed('decimal64', 8),
  decimal128: fixed('decimal128', 16),
  uuid: fixed('uuid', 16),
  char: fc.integer({ min: 0, max: 0x10_ffff }).map((value) => ({ type: 'char', value }) as const),
  // Lengths on both sides of the limit of the short forms.
  binary: fc.oneof(bytes(0, 8), bytes(248, 258)).map(amqp.binary),
  string: fc.oneof(fc.string({ unit: 'binary' }), fc.string({ minLength: 250, maxLength: 260 })),
  symbol: fc.string().map(amqp.symbol),
} satisfies Record<string, Values>;

function nested(depth: number): Values {
  const scalar = fc.oneof(...Object.values<Values>(SCALARS));
  if (depth === 0) return scalar;
  const inner = nested(depth - 1);
  const few = { maxLength: 4 };
  const list = fc.array(inner, few).map(amqp.list);
  const map = fc.array(fc.tuple(inner, inner), few).map(amqp.map);
  const arrays = Object.entries<Values>({ ...SCALARS, list, map }).map(([of, item]) =>
    fc
      .tuple(fc.array(item, few), fc.option(SCALARS.symbol))
      .map(([value, descriptor]) => ({ type: 'array', of, descriptor, value }) as AmqpValue),
  );
  const described = fc
    .tuple(fc.oneof(SCALARS.ulong, SCALARS.symbol), inner)
    .map(([descriptor, value]) => ({ type: 'described', descriptor, value }) as const);
  return fc.oneof(scalar, list, map, fc.oneof(...arrays), described);
}

export const anyValue = nested(3);
