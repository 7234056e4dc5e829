/**
 * Reads and writes the fields of methods and properties. Tables have the types that RabbitMQ and its clients use, which differ
 * from those of the standard, and their values become those of AMQP 1.0. Source: AMQP 0-9-1 §4.2.5, and RabbitMQ's errata.
 */
import { isUtf8, sortedArguments, type Arguments } from '../../base/index.ts';
import { amqp, AmqpWriter, valueJson, valueText, type AmqpValue } from '../amqp/index.ts';
import { badField } from './errors.ts';

/** Of a name that occurs twice, the first value counts. */
export type Table = ReadonlyMap<string, AmqpValue>;

const DEPTH_MAX = 32;
const SHORT_MAX = 255;
/** The latest time that has a value in milliseconds. */
const SECONDS_MAX = 2n ** 63n / 1000n;

export class FieldReader {
  at = 0;
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get left(): number {
    return this.#bytes.length - this.at;
  }

  /** Returns a view of the bytes from `start` to the present position. */
  since(start: number): Buffer {
    return this.#bytes.subarray(start, this.at);
  }

  /** Passes over `size` bytes, and returns where they start. */
  skip(size: number): number {
    if (size > this.left) throw badField('a field that is longer than its frame or table');
    return (this.at += size) - size;
  }

  u8(): number {
    return this.#bytes.readUInt8(this.skip(1));
  }

  u16(): number {
    return this.#bytes.readUInt16BE(this.skip(2));
  }

  u32(): number {
    return this.#bytes.readUInt32BE(this.skip(4));
  }

  /** Rounds beyond 2^53. */
  u64(): number {
    return this.u32() * 2 ** 32 + this.u32();
  }

  /** Invalid UTF-8 becomes U+FFFD. */
  shortText(): string {
    const start = this.skip(this.u8());
    return this.#bytes.toString('utf8', start, this.at);
  }

  /** The same for a name, which must not be mistaken for another. */
  name(): string {
    const start = this.at + 1;
    const text = this.shortText();
    if (text.includes('\ufffd') && !isUtf8(this.since(start)))
      throw badField('a name or routing key that is not UTF-8', 'Encode it as UTF-8');
    return text;
  }

  longBytes(): Buffer {
    return this.since(this.skip(this.u32()));
  }

  value(depth: number): AmqpValue {
    const bytes = this.#bytes;
    const type = String.fromCharCode(this.u8());
    switch (type) {
      case 't':
        return this.u8() !== 0;
      case 'b':
        return amqp.byte(bytes.readInt8(this.skip(1)));
      case 'B':
        return amqp.ubyte(this.u8());
      case 's':
        return amqp.short(bytes.readInt16BE(this.skip(2)));
      case 'u':
        return amqp.ushort(this.u16());
      case 'I':
        return amqp.int(bytes.readInt32BE(this.skip(4)));
      case 'i':
        return amqp.uint(this.u32());
      case 'l':
      case 'L':
        return amqp.long(bytes.readBigInt64BE(this.skip(8)));
      case 'f':
        return amqp.float(bytes.readFloatBE(this.skip(4)));
      case 'd':
        return amqp.double(bytes.readDoubleBE(this.skip(8)));
      case 'D': {
        const scale = this.u8();
        return amqp.double(Number(`${bytes.readInt32BE(this.skip(4))}e-${scale}`));
      }
      case 'S': {
        const text = this.longBytes();
        return isUtf8(text) ? text.toString() : amqp.binary(text);
      }
      case 'x':
        return amqp.binary(this.longBytes());
      case 'T': {
        const seconds = bytes.readBigUInt64BE(this.skip(8));
        return amqp.timestamp(1000n * (seconds < SECONDS_MAX ? seconds : SECONDS_MAX));
      }
      case 'V':
        return null;
      case 'A':
        return amqp.list(readArray(this.longBytes(), depth + 1));
      case 'F':
        return amqp.map([...readTable(this.longBytes(), depth + 1)]);
      default:
        throw badField(`a table with a value of the unknown type ${JSON.stringify(type)}`);
    }
  }
}

function readerAt(bytes: Buffer, depth: number): FieldReader {
  if (depth > DEPTH_MAX) throw badField(`tables that are nested more than ${DEPTH_MAX} deep`, 'Flatten them');
  return new FieldReader(bytes);
}

function readArray(bytes: Buffer, depth: number): AmqpValue[] {
  const items: AmqpValue[] = [];
  for (const reader = readerAt(bytes, depth); reader.left > 0;) items.push(reader.value(depth));
  return items;
}

/** `bytes`: the table without its size. Throws `WireError`. */
export function readTable(bytes: Buffer, depth = 1): Table {
  const table = new Map<string, AmqpValue>();
  for (const reader = readerAt(bytes, depth); reader.left > 0;) {
    const [name, value] = [reader.shortText(), reader.value(depth)];
    if (!table.has(name)) table.set(name, value);
  }
  return table;
}

/** Returns a table with these values in place of those of the same names. All others keep their bytes. */
export function withEntries(bytes: Buffer, added: Table): Buffer {
  const kept: Buffer[] = [];
  for (const reader = new FieldReader(bytes); reader.left > 0;) {
    const [start, name] = [reader.at, reader.shortText()];
    reader.value(1);
    if (!added.has(name)) kept.push(reader.since(start));
  }
  return Buffer.concat([...kept, tableOf(added)]);
}

export const argumentsOf = (table: Table): Arguments =>
  sortedArguments(Array.from(table, ([name, value]) => [name, valueJson(value)] as const));

export const writeU16 = (writer: AmqpWriter, value: number): AmqpWriter => writer.u8(value >> 8).u8(value);

export const writeU64 = (writer: AmqpWriter, value: number): AmqpWriter =>
  writer.u32(Math.floor(value / 2 ** 32)).u32(value);

const shortBytes = Buffer.allocUnsafeSlow(SHORT_MAX);

/** A longer text is cut between two characters. */
export function writeShortText(writer: AmqpWriter, text: string): AmqpWriter {
  if (text === '') return writer.u8(0);
  const size = shortBytes.write(text);
  return writer.u8(size).raw(shortBytes.subarray(0, size));
}

export const writeLongBytes = (writer: AmqpWriter, bytes: Uint8Array): AmqpWriter =>
  writer.u32(bytes.length).raw(bytes);

/** Returns the table without its size. */
export function tableOf(entries: Iterable<readonly [string, AmqpValue]>): Buffer {
  const writer = new AmqpWriter();
  for (const [name, value] of entries) writeValue(writeShortText(writer, name), value);
  return writer.take();
}

const typed = (writer: AmqpWriter, type: string): AmqpWriter => writer.u8(type.charCodeAt(0));

/** Uses only the types on which all clients agree. */
function writeValue(writer: AmqpWriter, value: AmqpValue): unknown {
  if (value === null) return typed(writer, 'V');
  if (typeof value === 'boolean') return typed(writer, 't').u8(value ? 1 : 0);
  if (typeof value === 'string') return writeLongBytes(typed(writer, 'S'), Buffer.from(value));
  const eight = Buffer.allocUnsafe(8);
  switch (value.type) {
    case 'byte':
    case 'ubyte':
    case 'short':
    case 'ushort':
    case 'int':
      return typed(writer, 'I').u32(value.value);
    case 'uint':
    case 'long':
      eight.writeBigInt64BE(BigInt(value.value));
      return typed(writer, 'l').raw(eight);
    case 'ulong':
      return writeValue(writer, value.value < 2n ** 63n ? amqp.long(value.value) : valueText(value));
    case 'float':
    case 'double':
      eight.writeDoubleBE(value.value);
      return typed(writer, 'd').raw(eight);
    case 'timestamp':
      return writeU64(typed(writer, 'T'), secondsOf(Number(value.value)));
    case 'binary':
      return writeLongBytes(typed(writer, 'x'), value.value);
    case 'list':
    case 'array': {
      const items = new AmqpWriter();
      for (const item of value.value) writeValue(items, item);
      return writeLongBytes(typed(writer, 'A'), items.take());
    }
    case 'map':
      return writeLongBytes(
        typed(writer, 'F'),
        tableOf(value.value.map(([key, item]) => [valueText(key), item])),
      );
    default:
      return writeValue(writer, valueText(value));
  }
}

/** Clients fail at a time before 1970, or after the year 9999. */
export const secondsOf = (ms: number): number =>
  Math.min(Math.max(Math.floor(ms / 1000), 0), 253_402_300_799);
