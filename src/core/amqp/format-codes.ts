/** The first byte of each encoded value, which names its type and width. Source: AMQP 1.0 §1.6. */
import type { AmqpItemType } from './value.ts';

export const CODE = {
  described: 0x00,
  null: 0x40,
  true: 0x41,
  false: 0x42,
  uint0: 0x43,
  ulong0: 0x44,
  list0: 0x45,
  ubyte: 0x50,
  byte: 0x51,
  uint8: 0x52,
  ulong8: 0x53,
  int8: 0x54,
  long8: 0x55,
  boolean: 0x56,
  ushort: 0x60,
  short: 0x61,
  uint: 0x70,
  int: 0x71,
  float: 0x72,
  char: 0x73,
  decimal32: 0x74,
  ulong: 0x80,
  long: 0x81,
  double: 0x82,
  timestamp: 0x83,
  decimal64: 0x84,
  decimal128: 0x94,
  uuid: 0x98,
  binary8: 0xa0,
  string8: 0xa1,
  symbol8: 0xa3,
  binary: 0xb0,
  string: 0xb1,
  symbol: 0xb3,
  list8: 0xc0,
  map8: 0xc1,
  list: 0xd0,
  map: 0xd1,
  array8: 0xe0,
  array: 0xf0,
} as const satisfies Record<AmqpItemType, number> & Record<string, number>;

/** The codes of each type besides its widest one, which has the name of the type. */
const SHORTER: Readonly<Partial<Record<AmqpItemType, readonly number[]>>> = {
  boolean: [CODE.true, CODE.false],
  uint: [CODE.uint0, CODE.uint8],
  ulong: [CODE.ulong0, CODE.ulong8],
  int: [CODE.int8],
  long: [CODE.long8],
  binary: [CODE.binary8],
  string: [CODE.string8],
  symbol: [CODE.symbol8],
  list: [CODE.list0, CODE.list8],
  map: [CODE.map8],
  array: [CODE.array8],
};

const ITEM_TYPES: readonly AmqpItemType[] = [
  ...(['null', 'boolean', 'ubyte', 'ushort', 'uint', 'ulong', 'byte', 'short', 'int', 'long'] as const),
  ...(['float', 'double', 'decimal32', 'decimal64', 'decimal128', 'char', 'timestamp', 'uuid'] as const),
  ...(['binary', 'string', 'symbol', 'list', 'map', 'array'] as const),
];

/** The type for each byte; undefined if it is no format code. */
export const TYPE_OF_CODE: readonly (AmqpItemType | undefined)[] = Array.from({ length: 256 }, (_, code) =>
  ITEM_TYPES.find((type) => CODE[type] === code || SHORTER[type]?.includes(code) === true),
);
