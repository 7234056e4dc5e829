/**
 * Writes encoded values in order, each in its shortest form. The buffer grows as needed. `take()` returns what was
 * written, and later bytes follow it, so many small results share one block of memory. Source: AMQP 1.0 §1.2, §1.6.
 */
import { assert, putText, textSize } from '../../base/index.ts';
import { CODE } from './format-codes.ts';
import { amqpTypeOf, type AmqpValue } from './value.ts';

const EMPTY = Buffer.alloc(0);
/** The code, size and count of a list, map or array: in the short form and in the long one. */
const [SHORT_HEAD, LONG_HEAD] = [3, 9] as const;
/** The difference between the codes of the two forms of a type with a variable width. */
const LONG_FORM = 0x10;

export class AmqpWriter {
  readonly #capacity: number;
  #buffer = EMPTY;
  /** Start and end of the bytes that were not taken yet. */
  #start = 0;
  #end = 0;
  /** The next result is probably as long, so a new buffer has space for it. */
  #takenLength = 0;

  /** `capacity`: number of bytes to allocate at a time. Nothing is allocated before the first write. */
  constructor(capacity = 256) {
    this.#capacity = capacity;
  }

  /** Number of bytes that were not taken yet. */
  get length(): number {
    return this.#end - this.#start;
  }

  /** Returns the bytes so far. Later writing does not change them. */
  take(): Buffer {
    const bytes = this.#buffer.subarray(this.#start, this.#end);
    this.#start = this.#end;
    this.#takenLength = bytes.length;
    return bytes;
  }

  /** Discards what was written since `length` had this value. */
  truncate(length: number): void {
    this.#end = this.#start + length;
  }

  /** Writes bytes that are already encoded. */
  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.length);
    this.#buffer.set(bytes, at);
    return this;
  }

  /** Writes one byte without a format code. */
  u8(value: number): this {
    const at = this.#reserve(1);
    this.#buffer[at] = value;
    return this;
  }

  /** Writes four bytes without a format code. */
  u32(value: number): this {
    return this.setU32(this.#reserve(4) - this.#start, value);
  }

  /** Overwrites the four bytes that were written when `length` was `position`. */
  setU32(position: number, value: number): this {
    const buffer = this.#buffer;
    const at = this.#start + position;
    buffer[at] = value >>> 24;
    buffer[at + 1] = value >>> 16;
    buffer[at + 2] = value >>> 8;
    buffer[at + 3] = value;
    return this;
  }

  null(): this {
    return this.u8(CODE.null);
  }

  boolean(value: boolean | null): this {
    return this.u8(value === null ? CODE.null : value ? CODE.true : CODE.false);
  }

  ubyte(value: number): this {
    return this.u8(CODE.ubyte).u8(value);
  }

  byte(value: number): this {
    return this.u8(CODE.byte).u8(value);
  }

  uint(value: number | null): this {
    if (value === null) return this.null();
    if (value === 0) return this.u8(CODE.uint0);
    return value < 0x100 ? this.u8(CODE.uint8).u8(value) : this.u8(CODE.uint).u32(value);
  }

  /** `ms`: an integer. */
  timestamp(ms: number | null): this {
    if (ms === null) return this.null();
    const high = Math.floor(ms / 2 ** 32);
    return this.u8(CODE.timestamp).u32(high).u32(ms);
  }

  string(text: string | null): this {
    return text === null ? this.null() : this.#text(CODE.string8, text);
  }

  symbol(text: string | null): this {
    return text === null ? this.null() : this.#text(CODE.symbol8, text);
  }

  binary(bytes: Uint8Array | null): this {
    return bytes === null ? this.null() : this.binaryHead(bytes.length).raw(bytes);
  }

  /** Writes the start of a `binary`, for bytes that follow in a buffer of their own. */
  binaryHead(size: number): this {
    return this.#sized(CODE.binary8, size);
  }

  /** Writes the start of a described value. `code`: one of `DESCRIPTOR`. */
  descriptor(code: number): this {
    return this.u8(CODE.described).u8(CODE.ulong8).u8(code);
  }

  /** Starts a list or map. Returns the argument for `closeList` or `closeMap`. Don't `take` in between. */
  open(): number {
    return this.#reserve(SHORT_HEAD) - this.#start;
  }

  /** `count`: the number of values that were written since `open`. */
  closeList(position: number, count: number): this {
    if (count > 0) return this.#close(CODE.list8, position, count);
    this.truncate(position);
    return this.u8(CODE.list0);
  }

  /** `entries`: the number of keys that were written since `open`, each with its value. */
  closeMap(position: number, entries: number): this {
    return this.#close(CODE.map8, position, entries * 2);
  }

  value(value: AmqpValue): this {
    if (value === null || typeof value === 'boolean') return this.boolean(value);
    if (typeof value === 'string') return this.string(value);
    switch (value.type) {
      case 'described':
        return this.u8(CODE.described).value(value.descriptor).value(value.value);
      case 'uint':
        return this.uint(value.value);
      case 'ulong':
        if (value.value === 0n) return this.u8(CODE.ulong0);
        if (value.value < 0x100) return this.u8(CODE.ulong8).u8(Number(value.value));
        break;
      case 'int':
      case 'long':
        if (value.value < -0x80 || value.value >= 0x80) break;
        return this.u8(value.type === 'int' ? CODE.int8 : CODE.long8).u8(Number(value.value));
      case 'symbol':
        return this.symbol(value.value);
      case 'binary':
        return this.binary(value.value);
      case 'list':
      case 'map':
      case 'array': {
        const position = this.open();
        const count = this.#items(value);
        if (value.type === 'list') return this.closeList(position, count);
        return this.#close(value.type === 'map' ? CODE.map8 : CODE.array8, position, count);
      }
      default:
    }
    return this.u8(CODE[value.type]).#item(value);
  }

  /** Writes the content of a list, map or array, and returns its count. */
  #items(value: Extract<AmqpValue, { type: 'list' | 'map' | 'array' }>): number {
    if (value.type === 'map') {
      for (const [key, item] of value.value) this.value(key).value(item);
      return value.value.length * 2;
    }
    if (value.type === 'list') for (const item of value.value) this.value(item);
    else {
      if (value.descriptor !== null) this.u8(CODE.described).value(value.descriptor);
      this.u8(CODE[value.of]);
      for (const item of value.value) {
        assert(amqpTypeOf(item) === value.of, 'an array has items of one type');
        this.#item(item);
      }
    }
    return value.value.length;
  }

  /** Writes a value in the widest form of its type, without the format code. */
  #item(value: AmqpValue): this {
    if (value === null) return this;
    if (typeof value === 'boolean') return this.u8(value ? 1 : 0);
    if (typeof value === 'string') return this.u32(textSize(value)).#characters(value, textSize(value));
    switch (value.type) {
      case 'ubyte':
      case 'byte':
        return this.u8(value.value);
      case 'ushort':
      case 'short':
        return this.u8(value.value >> 8).u8(value.value);
      case 'uint':
      case 'int':
      case 'char':
        return this.u32(value.value);
      case 'ulong':
      case 'long':
      case 'timestamp':
        return this.u32(Number(value.value >> 32n)).u32(Number(value.value & 0xffff_ffffn));
      case 'float':
      case 'double': {
        const at = this.#reserve(value.type === 'float' ? 4 : 8);
        if (value.type === 'float') this.#buffer.writeFloatBE(value.value, at);
        else this.#buffer.writeDoubleBE(value.value, at);
        return this;
      }
      case 'symbol':
        return this.#item(value.value);
      case 'binary':
        return this.u32(value.value.length).raw(value.value);
      case 'uuid':
      case 'decimal32':
      case 'decimal64':
      case 'decimal128':
        return this.raw(value.value);
      case 'list':
      case 'map':
      case 'array': {
        const position = this.#reserve(8) - this.#start;
        const count = this.#items(value);
        return this.setU32(position, this.length - position - 4).setU32(position + 4, count);
      }
      case 'described':
        return this.value(value);
    }
  }

  #close(code: number, position: number, count: number): this {
    const size = this.length - position - SHORT_HEAD;
    if (size < 0xff && count <= 0xff) {
      const at = this.#start + position;
      this.#buffer[at] = code;
      this.#buffer[at + 1] = size + 1;
      this.#buffer[at + 2] = count;
      return this;
    }
    this.#reserve(LONG_HEAD - SHORT_HEAD);
    const at = this.#start + position;
    this.#buffer.copyWithin(at + LONG_HEAD, at + SHORT_HEAD, at + SHORT_HEAD + size);
    this.#buffer[at] = code + LONG_FORM;
    return this.setU32(position + 1, size + 4).setU32(position + 5, count);
  }

  #text(code: number, text: string): this {
    const size = textSize(text);
    return this.#sized(code, size).#characters(text, size);
  }

  #characters(text: string, size: number): this {
    const at = this.#reserve(size);
    putText(this.#buffer, text, size, at);
    return this;
  }

  #sized(code: number, size: number): this {
    return size <= 0xff ? this.u8(code).u8(size) : this.u8(code + LONG_FORM).u32(size);
  }

  /** Adds `size` bytes, and returns where they start. It may replace `#buffer`. */
  #reserve(size: number): number {
    if (this.#end + size > this.#buffer.length) this.#grow(size);
    const at = this.#end;
    this.#end = at + size;
    return at;
  }

  #grow(size: number): void {
    const { length } = this;
    const grown = Buffer.allocUnsafe(
      Math.max(this.#capacity, length + size, length * 2, this.#takenLength * 2),
    );
    this.#buffer.copy(grown, 0, this.#start, this.#end);
    this.#buffer = grown;
    this.#start = 0;
    this.#end = length;
  }
}

export const encodeAmqpValue = (value: AmqpValue): Buffer => new AmqpWriter().value(value).take();
