/**
 * Reads encoded values in order. Every method throws `AmqpViolation` for bytes that are malformed, and nothing else.
 * `value` decodes anything. The other methods allocate little or nothing, for code that runs for each message.
 * Source: AMQP 1.0 §1.2, §1.6.
 */
import { isUtf8 } from '../../base/index.ts';
import { descriptorCode } from './descriptors.ts';
import { CONDITION, malformedAmqp, overAmqpLimit, type AmqpViolation } from './errors.ts';
import { CODE, TYPE_OF_CODE } from './format-codes.ts';
import type { AmqpEntry, AmqpItemType, AmqpValue } from './value.ts';

/** Maximum depth of lists, maps, arrays and described values. */
const NESTING_MAX = 32;
/** One byte can encode a value, or in an array millions of them, and each takes about 40 bytes once decoded. */
const VALUES_MAX = 100_000;

/** The length of a value with a fixed width, by the high four bits of its code. */
const WIDTHS = [0, 0, 0, 0, 0, 1, 2, 4, 8, 16] as const;
const CODE_POINT_MAX = 0x10_ffff;

export class AmqpReader {
  #bytes: Buffer;
  #at: number;
  #end: number;
  readonly #valuesMax: number;
  #values = 0;

  /** Reads `bytes` from `start` up to `end`. `valuesMax`: how many values `value` may decode in all. */
  constructor(bytes: Buffer, start = 0, end = bytes.length, valuesMax = VALUES_MAX) {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    this.#valuesMax = valuesMax;
  }

  /** Starts again with other bytes. */
  reset(bytes: Buffer, start = 0, end = bytes.length): this {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    this.#values = 0;
    return this;
  }

  /** The position of the next value. */
  get at(): number {
    return this.#at;
  }

  /** Number of bytes left: in the list or map that is open, or else in all. */
  get left(): number {
    return this.#end - this.#at;
  }

  /** Number of values that `value` and `field` have decoded. */
  get values(): number {
    return this.#values;
  }

  /** Returns a view of the bytes between two positions. */
  between(from: number, to: number): Buffer {
    return this.#bytes.subarray(from, to);
  }

  /** Returns the type of the next value without reading it. At the end of the bytes, it is `null`. */
  peek(): AmqpItemType | 'described' {
    if (this.#at === this.#end) return 'null';
    const code = this.#bytes[this.#at] ?? 0;
    return code === CODE.described ? 'described' : this.#typeOf(code);
  }

  /** Decodes the next value. Binary values are views. */
  value(): AmqpValue {
    return this.#value(0);
  }

  /** Passes over the next value by its length, in constant time. The content of a list, map or text is not checked. */
  skip(): void {
    for (let values = 1, depth = 0; values > 0;) {
      const code = this.#u8();
      if (code === CODE.described) {
        values += 1;
        depth += 1;
        if (depth > NESTING_MAX) throw tooDeep();
        continue;
      }
      this.#typeOf(code);
      this.#step(WIDTHS[code >> 4] ?? this.#size(code));
      values -= 1;
    }
  }

  /** Reads the start of a described value. Returns one of `DESCRIPTOR`, another code, or `UNKNOWN_DESCRIPTOR`. */
  descriptor(): number {
    const code = this.#u8();
    if (code !== CODE.described) throw this.#wrongType(code, 'a described value');
    if (this.#bytes[this.#at] !== CODE.ulong8) return descriptorCode(this.#value(1));
    return this.#bytes[this.#step(2) + 1] ?? 0;
  }

  /**
   * Enters a list. Until `close`, the reader ends where the list ends, so the methods below return null for fields
   * that the list omits. Returns the argument for `close`.
   */
  openList(): number {
    const code = this.#u8();
    const outerEnd = this.#end;
    if (code === CODE.list0) this.#end = this.#at;
    else if (code === CODE.list8 || code === CODE.list) this.#enter(code);
    else throw this.#wrongType(code, 'a list');
    return outerEnd;
  }

  /** Enters a map, like `openList`. Keys and values alternate while `left` is above 0. Null is an empty map. */
  openMap(): number {
    const code = this.#u8();
    const outerEnd = this.#end;
    if (code === CODE.null) this.#end = this.#at;
    else if (code !== CODE.map8 && code !== CODE.map) throw this.#wrongType(code, 'a map');
    else if (this.#enter(code) % 2 !== 0) throw oddMap();
    return outerEnd;
  }

  /** Leaves a list or map, and passes over what is left of it. */
  close(outerEnd: number): void {
    this.#at = this.#end;
    this.#end = outerEnd;
  }

  /** Returns true if the next field is null or omitted, and then passes over it. */
  skipNull(): boolean {
    if (this.#at === this.#end) return true;
    if (this.#bytes[this.#at] !== CODE.null) return false;
    this.#at += 1;
    return true;
  }

  /** Passes over a field that may be omitted. */
  skipField(): void {
    if (!this.skipNull()) this.skip();
  }

  /** Decodes a field that may be omitted. */
  field(): AmqpValue {
    return this.skipNull() ? null : this.#value(0);
  }

  boolean(): boolean | null {
    if (this.skipNull()) return null;
    const code = this.#u8();
    if (code === CODE.true) return true;
    if (code === CODE.false) return false;
    if (code === CODE.boolean) return this.#flag();
    throw this.#wrongType(code, 'a boolean');
  }

  /** Reads a `ubyte`, `ushort` or `uint`. */
  uint(): number | null {
    if (this.skipNull()) return null;
    const code = this.#u8();
    if (code === CODE.uint8 || code === CODE.ubyte) return this.#u8();
    if (code === CODE.uint) return this.#u32();
    if (code === CODE.uint0) return 0;
    if (code === CODE.ushort) return this.#bytes.readUInt16BE(this.#step(2));
    throw this.#wrongType(code, 'an unsigned integer');
  }

  /** Reads a `timestamp` or any integer. Rounds beyond 2^53. */
  number(): number | null {
    if (this.skipNull()) return null;
    const code = this.#bytes[this.#at] ?? 0;
    if (code === CODE.timestamp || code === CODE.long || code === CODE.ulong) {
      const at = this.#step(9) + 1;
      const high = code === CODE.ulong ? this.#bytes.readUInt32BE(at) : this.#bytes.readInt32BE(at);
      return high * 2 ** 32 + this.#bytes.readUInt32BE(at + 4);
    }
    if (code === CODE.ulong0 || code === CODE.ulong8) return this.#u8() === CODE.ulong0 ? 0 : this.#u8();
    if (code === CODE.byte || code === CODE.int8 || code === CODE.long8)
      return this.#bytes.readInt8(this.#step(2) + 1);
    if (code === CODE.short) return this.#bytes.readInt16BE(this.#step(3) + 1);
    return code === CODE.int ? this.#bytes.readInt32BE(this.#step(5) + 1) : this.uint();
  }

  /** Reads a `string` or `symbol`. */
  text(): string | null {
    if (this.skipNull()) return null;
    const code = this.#u8();
    if (!isTextCode(code)) throw this.#wrongType(code, 'a string or symbol');
    return this.#text(code);
  }

  /** If the next value is a string or symbol with this ASCII text, passes over it and returns true. */
  skipIfText(text: string): boolean {
    const from = this.#at;
    const bytes = this.#bytes;
    if (from === this.#end || !isTextCode(bytes[from] ?? 0)) return false;
    const size = this.#size(this.#u8());
    const at = this.#step(size);
    let isSame = size === text.length;
    for (let n = size - 1; isSame && n >= 0; n -= 1) isSame = bytes[at + n] === text.charCodeAt(n);
    if (!isSame) this.#at = from;
    return isSame;
  }

  /** Returns a view. */
  binary(): Buffer | null {
    const size = this.skipBinary();
    return size === null ? null : this.#bytes.subarray(this.#at - size, this.#at);
  }

  /** Passes over a `binary`, and returns its length. Its bytes end at `at`. */
  skipBinary(): number | null {
    if (this.skipNull()) return null;
    const code = this.#u8();
    if (code !== CODE.binary8 && code !== CODE.binary) throw this.#wrongType(code, 'a binary value');
    const size = this.#size(code);
    this.#step(size);
    return size;
  }

  #value(depth: number): AmqpValue {
    const code = this.#u8();
    if (code !== CODE.described) return this.#item(code, depth);
    if (depth >= NESTING_MAX) throw tooDeep();
    return { type: 'described', descriptor: this.#value(depth + 1), value: this.#value(depth + 1) };
  }

  /** Decodes what follows a format code. */
  #item(code: number, depth: number): AmqpValue {
    this.#values += 1;
    if (this.#values > this.#valuesMax) throw this.#tooMany();
    const type = this.#typeOf(code);
    const bytes = this.#bytes;
    const width = WIDTHS[code >> 4] ?? 0;
    switch (type) {
      case 'null':
        return null;
      case 'boolean':
        return code === CODE.boolean ? this.#flag() : code === CODE.true;
      case 'ubyte':
      case 'ushort':
      case 'uint':
        return { type, value: width === 0 ? 0 : bytes.readUIntBE(this.#step(width), width) };
      case 'byte':
      case 'short':
      case 'int':
        return { type, value: bytes.readIntBE(this.#step(width), width) };
      case 'ulong':
        if (width === 8) return { type, value: bytes.readBigUInt64BE(this.#step(8)) };
        return { type, value: width === 0 ? 0n : BigInt(this.#u8()) };
      case 'long':
      case 'timestamp':
        if (width === 8) return { type, value: bytes.readBigInt64BE(this.#step(8)) };
        return { type, value: BigInt(bytes.readInt8(this.#step(1))) };
      case 'float':
        return { type, value: bytes.readFloatBE(this.#step(4)) };
      case 'double':
        return { type, value: bytes.readDoubleBE(this.#step(8)) };
      case 'char': {
        const value = this.#u32();
        if (value > CODE_POINT_MAX) throw malformedAmqp('1.6.16', 'a char that is not in Unicode');
        return { type, value };
      }
      case 'decimal32':
      case 'decimal64':
      case 'decimal128':
      case 'uuid':
      case 'binary': {
        const at = this.#step(type === 'binary' ? this.#size(code) : width);
        return { type, value: bytes.subarray(at, this.#at) };
      }
      case 'string':
        return this.#text(code);
      case 'symbol':
        return { type, value: this.#text(code) };
      case 'list':
      case 'map':
      case 'array':
        return code === CODE.list0 ? { type: 'list', value: [] } : this.#compound(type, code, depth + 1);
    }
  }

  #compound(type: 'list' | 'map' | 'array', code: number, depth: number): AmqpValue {
    if (depth > NESTING_MAX) throw tooDeep();
    const outerEnd = this.#end;
    const count = this.#enter(code);
    if (count > this.#valuesMax) throw this.#tooMany();
    let result: AmqpValue;
    if (type === 'array') result = this.#array(count, depth);
    else if (type === 'list') {
      const value: AmqpValue[] = [];
      while (value.length < count) value.push(this.#value(depth));
      result = { type, value };
    } else {
      if (count % 2 !== 0) throw oddMap();
      const value: AmqpEntry[] = [];
      while (value.length * 2 < count) value.push([this.#value(depth), this.#value(depth)]);
      result = { type, value };
    }
    if (this.#at < this.#end) throw malformedAmqp('1.2', `bytes after the last item of its ${type}`);
    this.#end = outerEnd;
    return result;
  }

  #array(count: number, depth: number): AmqpValue {
    // Some libraries write no constructor for an empty array.
    let code = count === 0 && this.left === 0 ? CODE.null : this.#u8();
    let descriptor: AmqpValue = null;
    if (code === CODE.described) {
      descriptor = this.#value(depth);
      code = this.#u8();
    }
    const of = this.#typeOf(code);
    const value: AmqpValue[] = [];
    while (value.length < count) value.push(this.#item(code, depth));
    return { type: 'array', of, descriptor, value };
  }

  /** Reads the size and count of a list, map or array, and ends the reader where it ends. Returns the count. */
  #enter(code: number): number {
    const size = this.#size(code);
    if (size > this.left) throw truncated();
    this.#end = this.#at + size;
    return this.#size(code);
  }

  #text(code: number): string {
    const at = this.#step(this.#size(code));
    const text = this.#bytes.toString('utf8', at, this.#at);
    // The decoder replaces malformed bytes with U+FFFD.
    if (text.includes('\ufffd') && !isUtf8(this.#bytes.subarray(at, this.#at)))
      throw malformedAmqp('1.6.20', 'a string that is not UTF-8');
    return text;
  }

  #flag(): boolean {
    const byte = this.#u8();
    if (byte > 1) throw malformedAmqp('1.6.2', 'a boolean that is neither 0 nor 1');
    return byte === 1;
  }

  /** Reads a size or count, whose width depends on the code. */
  #size(code: number): number {
    return (code & 0x10) === 0 ? this.#u8() : this.#u32();
  }

  #u8(): number {
    // The index is valid, because `#step` has checked it.
    return this.#bytes[this.#step(1)] ?? 0;
  }

  #u32(): number {
    return this.#bytes.readUInt32BE(this.#step(4));
  }

  #step(size: number): number {
    const at = this.#at;
    if (size > this.#end - at) throw truncated();
    this.#at = at + size;
    return at;
  }

  #typeOf(code: number): AmqpItemType {
    const type = TYPE_OF_CODE[code];
    if (type === undefined) throw malformedAmqp('1.2', `the unknown format code 0x${code.toString(16)}`);
    return type;
  }

  #wrongType(code: number, expected: string): AmqpViolation {
    const found = code === CODE.described ? 'described' : this.#typeOf(code);
    return malformedAmqp('1.3', `a value of the type ${found} in place of ${expected}`);
  }

  #tooMany(): AmqpViolation {
    const limit = `this server decodes at most ${this.#valuesMax}`;
    return overAmqpLimit(CONDITION.decodeError, 'sent too many values', limit, 'Use shorter lists and maps');
  }
}

const isTextCode = (code: number): boolean => (code & 0xed) === CODE.string8;
const truncated = (): AmqpViolation => malformedAmqp('1.2', 'a value that ends beyond what contains it');
const oddMap = (): AmqpViolation => malformedAmqp('1.6.23', 'a map with a key that has no value');
const tooDeep = (): AmqpViolation =>
  overAmqpLimit(
    CONDITION.decodeError,
    'sent deeply nested values',
    `the limit is ${NESTING_MAX} levels`,
    'Use a flatter structure',
  );

/** Decodes bytes that contain exactly one value. */
export function decodeAmqpValue(bytes: Buffer): AmqpValue {
  const reader = new AmqpReader(bytes);
  const value = reader.value();
  if (reader.left > 0) throw malformedAmqp('1.2', `${reader.left} bytes after the value`);
  return value;
}
