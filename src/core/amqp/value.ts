/**
 * The values of AMQP's type system. Each keeps its type, because clients tell a `byte` from an `int` and a `symbol`
 * from a `string`. Source: AMQP 1.0 §1.6.
 */

export type AmqpNumberType = 'ubyte' | 'ushort' | 'uint' | 'byte' | 'short' | 'int' | 'float' | 'double';
/** A `timestamp` counts milliseconds since 1970. */
export type AmqpBigintType = 'ulong' | 'long' | 'timestamp';
/** All but `binary` have a fixed length. A decoded value is a view of its input. */
type AmqpBytesType = 'binary' | 'uuid' | 'decimal32' | 'decimal64' | 'decimal128';

export type AmqpEntry = readonly [key: AmqpValue, value: AmqpValue];
export type AmqpDescribed = Readonly<{ type: 'described'; descriptor: AmqpValue; value: AmqpValue }>;

export type AmqpValue =
  | null
  | boolean
  | string
  | Readonly<{ type: AmqpNumberType; value: number }>
  | Readonly<{ type: AmqpBigintType; value: bigint }>
  | Readonly<{ type: AmqpBytesType; value: Buffer }>
  /** `value`: the code point. */
  | Readonly<{ type: 'char'; value: number }>
  | Readonly<{ type: 'symbol'; value: string }>
  | Readonly<{ type: 'list'; value: readonly AmqpValue[] }>
  | Readonly<{ type: 'map'; value: readonly AmqpEntry[] }>
  /** All items have the type `of`. With a `descriptor`, each stands for a described value. */
  | Readonly<{ type: 'array'; of: AmqpItemType; descriptor: AmqpValue; value: readonly AmqpValue[] }>
  | AmqpDescribed;

export type AmqpItemType =
  | AmqpNumberType
  | AmqpBigintType
  | AmqpBytesType
  | 'null'
  | 'boolean'
  | 'string'
  | 'char'
  | 'symbol'
  | 'list'
  | 'map'
  | 'array';

/** A map with symbols as keys: the type `fields` of the specification. */
export type AmqpFields = ReadonlyMap<string, AmqpValue>;

export const NO_FIELDS: AmqpFields = new Map();

const ofNumber =
  (type: AmqpNumberType) =>
  (value: number): AmqpValue => ({ type, value });
const ofBigint =
  (type: AmqpBigintType) =>
  (value: number | bigint): AmqpValue => ({ type, value: BigInt(value) });
const symbol = (value: string): AmqpValue => ({ type: 'symbol', value });

/** Creates values. A number must be in the range of its type. */
export const amqp = {
  ubyte: ofNumber('ubyte'),
  ushort: ofNumber('ushort'),
  uint: ofNumber('uint'),
  byte: ofNumber('byte'),
  short: ofNumber('short'),
  int: ofNumber('int'),
  float: ofNumber('float'),
  double: ofNumber('double'),
  ulong: ofBigint('ulong'),
  long: ofBigint('long'),
  timestamp: ofBigint('timestamp'),
  symbol,
  binary: (value: Buffer): AmqpValue => ({ type: 'binary', value }),
  list: (value: readonly AmqpValue[]): AmqpValue => ({ type: 'list', value }),
  map: (value: readonly AmqpEntry[]): AmqpValue => ({ type: 'map', value }),
  /** A map with symbols as keys. */
  fields: (fields: Iterable<readonly [string, AmqpValue]>): AmqpValue => ({
    type: 'map',
    value: Array.from(fields, ([key, value]) => [symbol(key), value]),
  }),
  array: (of: AmqpItemType, value: readonly AmqpValue[]): AmqpValue => ({
    type: 'array',
    of,
    descriptor: null,
    value,
  }),
  /** `descriptor`: a code, or a symbol. */
  described: (descriptor: number | string, value: AmqpValue): AmqpDescribed => ({
    type: 'described',
    descriptor:
      typeof descriptor === 'string' ? symbol(descriptor) : { type: 'ulong', value: BigInt(descriptor) },
    value,
  }),
} as const;

export function amqpTypeOf(value: AmqpValue): AmqpItemType | 'described' {
  if (value === null) return 'null';
  if (typeof value === 'object') return value.type;
  return typeof value === 'string' ? 'string' : 'boolean';
}

/** Returns the text of a string or symbol, or null. */
export function amqpText(value: AmqpValue | undefined): string | null {
  if (typeof value === 'string') return value;
  return typeof value === 'object' && value?.type === 'symbol' ? value.value : null;
}

/** Returns the value of an integer, floating-point number or timestamp, or null. Rounds beyond 2^53. */
export function amqpNumber(value: AmqpValue | undefined): number | null {
  if (typeof value !== 'object' || value === null || value.type === 'char' || value.type === 'described')
    return null;
  return typeof value.value === 'number' || typeof value.value === 'bigint' ? Number(value.value) : null;
}
