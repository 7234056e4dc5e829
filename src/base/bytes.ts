/**
 * Writes and reads bytes in order, for the formats of the journal and the broker. Numbers are little-endian,
 * byte strings are preceded by their length as a u32, and text is UTF-8. Buffer is a global in Node, so
 * nothing is imported for it.
 */
import { assert } from './assert.ts';
import { isAsciiAt, putShortAscii } from './utf8.ts';

/** For the small fields after a large value, which would otherwise copy it into a buffer of twice the size. */
const SPARE_BYTES = 1024;

/**
 * Copies bytes that will be kept for long. A view keeps all of its buffer in memory, and so does the result of
 * `Buffer.from`, which is a view of Node's pool. This takes ten times as long, so don't call it for each message.
 */
export function ownCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Reads a little-endian u32 that is known to be within the bytes. Buffer's methods check their arguments in four further calls. */
const u32At = (bytes: Uint8Array, at: number): number =>
  ((bytes[at] ?? 0) |
    ((bytes[at + 1] ?? 0) << 8) |
    ((bytes[at + 2] ?? 0) << 16) |
    ((bytes[at + 3] ?? 0) << 24)) >>>
  0;

const u64At = (bytes: Uint8Array, at: number): number =>
  u32At(bytes, at) + u32At(bytes, at + 4) * 0x1_0000_0000;

/**
 * A buffer that grows as needed. `take()` returns what was written, and later bytes follow it. In this way, many
 * small results share one block of memory, which is freed with the last of them.
 */
export class ByteWriter {
  readonly #capacity: number;
  #buffer: Buffer;
  /** Start and end of the bytes that were not taken yet. */
  #start = 0;
  #end = 0;

  /** `capacity`: number of bytes to allocate at a time. */
  constructor(capacity = 4096) {
    this.#capacity = capacity;
    this.#buffer = Buffer.allocUnsafeSlow(capacity);
  }

  get length(): number {
    return this.#end - this.#start;
  }

  u8(value: number): this {
    if (value < 0 || value > 0xff) throw new RangeError(`${value} does not fit into a u8`);
    this.#ensureCapacity(1);
    this.#buffer[this.#end++] = value;
    return this;
  }

  u16(value: number): this {
    this.#ensureCapacity(2);
    this.#end = this.#buffer.writeUInt16LE(value, this.#end);
    return this;
  }

  u32(value: number): this {
    if (value < 0 || value > 0xffff_ffff) throw new RangeError(`${value} does not fit into a u32`);
    this.#ensureCapacity(4);
    const buffer = this.#buffer;
    for (let shift = 0; shift < 32; shift += 8) buffer[this.#end++] = value >>> shift;
    return this;
  }

  /** Writes an integer up to 2^53 - 1 in eight bytes. */
  u64(value: number): this {
    assert(Number.isSafeInteger(value) && value >= 0, 'not a safe unsigned integer', value);
    return this.u32(value >>> 0).u32(Math.floor(value / 0x1_0000_0000));
  }

  /** Writes an integer up to 2^53 - 1 in as few bytes as it needs, with seven bits in each, the lowest first. */
  varint(value: number): this {
    this.#ensureCapacity(8);
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.#buffer[this.#end++] = (rest & 0x7f) | 0x80;
    this.#buffer[this.#end++] = rest;
    return this;
  }

  bytes(value: Uint8Array): this {
    this.u32(value.length);
    return this.raw(value);
  }

  text(value: string): this {
    this.#ensureCapacity(4 + value.length);
    const isWritten = putShortAscii(this.#buffer, value, this.#end + 4);
    const size = isWritten ? value.length : Buffer.byteLength(value);
    this.u32(size).#ensureCapacity(size);
    this.#end += isWritten ? size : this.#buffer.write(value, this.#end);
    return this;
  }

  raw(value: Uint8Array): this {
    this.#ensureCapacity(value.length);
    this.#buffer.set(value, this.#end);
    this.#end += value.length;
    return this;
  }

  /** Returns the bytes so far. Later writing may change them. */
  view(): Buffer {
    return this.#buffer.subarray(this.#start, this.#end);
  }

  /** Returns the bytes so far. Later writing does not change them. */
  take(): Buffer {
    const bytes = this.view();
    this.#start = this.#end;
    return bytes;
  }

  #ensureCapacity(size: number): void {
    if (this.#end + size <= this.#buffer.length) return;
    const { length } = this;
    const grown = Buffer.allocUnsafeSlow(Math.max(this.#capacity, length + size + SPARE_BYTES, length * 2));
    this.#buffer.copy(grown, 0, this.#start, this.#end);
    this.#buffer = grown;
    this.#start = 0;
    this.#end = length;
  }
}

/** The data is shorter than it announces. The caller knows where it came from. */
class TruncatedDataError extends Error {
  override name = 'TruncatedDataError';
}

/** Reads what a `ByteWriter` has written. Byte strings are returned as views, not copies. */
export class ByteReader {
  readonly #bytes: Buffer;
  #at = 0;
  readonly #repeated = { address: '', sender: '' };

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get at(): number {
    return this.#at;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  u8(): number {
    return this.#bytes[this.#advance(1)] ?? 0;
  }

  u16(): number {
    return this.#bytes.readUInt16LE(this.#advance(2));
  }

  u32(): number {
    return u32At(this.#bytes, this.#advance(4));
  }

  u64(): number {
    return u64At(this.#bytes, this.#advance(8));
  }

  varint(): number {
    for (let value = 0, factor = 1; ; factor *= 0x80) {
      const byte = this.u8();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  bytes(): Buffer {
    const size = this.u32();
    const at = this.#advance(size);
    return this.#bytes.subarray(at, at + size);
  }

  text(): string {
    const size = this.u32();
    const at = this.#advance(size);
    return size === 0 ? '' : this.#bytes.toString('utf8', at, at + size);
  }

  /** Like `text`, but faster for one that repeats. A map also finds the same string faster than a copy. */
  repeatedText(field: 'address' | 'sender' = 'address'): string {
    const [last, at] = [this.#repeated[field], this.#at];
    if (this.u32() === last.length && last !== '' && isAsciiAt(this.#bytes, this.#at, last)) {
      this.#at += last.length;
      return last;
    }
    this.#at = at;
    return (this.#repeated[field] = this.text());
  }

  #advance(size: number): number {
    const at = this.#at;
    if (size > this.#bytes.length - at)
      throw new TruncatedDataError(`${size} bytes needed at ${at}, ${this.#bytes.length - at} left`);
    this.#at = at + size;
    return at;
  }
}
