/** Reads and writes numbers and texts as Java's DataInput and DataOutput do. */
import { malformed } from './errors.ts';
import { fromJavaText, toJavaText } from './java-text.ts';

const WORD = 0x1_0000_0000;
const SHORT_TEXT_MAX = 0xffff;

/** Bytes that may be in several buffers, so that they need not be copied together before they are written. */
export type Pieces = Buffer | readonly Buffer[];

/** Its methods throw `WireError` at the end of the bytes. */
export class DataReader {
  readonly bytes: Buffer;
  readonly #end: number;
  #at: number;

  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  get left(): number {
    return this.#end - this.#at;
  }

  /** Passes over this many bytes, and returns where they start. */
  advance(size: number): number {
    if (size < 0 || size > this.#end - this.#at) throw malformed('a value that does not fit into its frame');
    return (this.#at += size) - size;
  }

  byte(): number {
    return ((this.bytes[this.advance(1)] ?? 0) << 24) >> 24;
  }

  boolean(): boolean {
    return this.bytes[this.advance(1)] !== 0;
  }

  ushort(): number {
    const at = this.advance(2);
    return ((this.bytes[at] ?? 0) << 8) | (this.bytes[at + 1] ?? 0);
  }

  /** A message has dozens of numbers, and Buffer's methods check their arguments in four further calls. */
  int(): number {
    const { bytes } = this;
    const at = this.advance(4);
    return (
      ((bytes[at] ?? 0) << 24) |
      ((bytes[at + 1] ?? 0) << 16) |
      ((bytes[at + 2] ?? 0) << 8) |
      (bytes[at + 3] ?? 0)
    );
  }

  /** Rounds beyond 2^53. */
  long(): number {
    return this.int() * WORD + (this.int() >>> 0);
  }

  /** Returns a view. By default, the size comes first. */
  raw(size = this.int()): Buffer {
    return this.bytes.subarray(this.advance(size), this.#at);
  }

  text(size = this.ushort()): string {
    const start = this.advance(size);
    const text = this.bytes.toString('utf8', start, this.#at);
    return text.includes('\ufffd') ? fromJavaText(this.bytes.subarray(start, this.#at)).toString() : text;
  }
}

export class DataWriter {
  #bytes: Buffer;
  #at = 0;

  constructor(capacity = 128) {
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  get written(): Buffer {
    return this.#bytes.subarray(0, this.#at);
  }

  /** Returns the next bytes, for the caller to fill. */
  space(size: number): Buffer {
    const start = this.#reserve(size);
    return this.#bytes.subarray(start, this.#at);
  }

  byte(value: number): this {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }

  boolean(value: boolean): this {
    return this.byte(value ? 1 : 0);
  }

  short(value: number): this {
    return this.byte(value >> 8).byte(value);
  }

  int(value: number): this {
    const at = this.#reserve(4);
    const bytes = this.#bytes;
    for (let n = 0; n < 4; n += 1) bytes[at + n] = value >> (24 - 8 * n);
    return this;
  }

  long(value: number): this {
    return this.int(Math.min(Math.floor(value / WORD), 0x7fff_ffff)).int(value);
  }

  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  sized(bytes: Pieces): this {
    if (bytes instanceof Uint8Array) return this.int(bytes.length).raw(bytes);
    this.int(bytes.reduce((sum, { length }) => sum + length, 0));
    for (const piece of bytes) this.raw(piece);
    return this;
  }

  /** Cuts a text that is too long for its 16-bit size. */
  text(text: string): this {
    if (text.length <= SHORT_TEXT_MAX && this.#ascii(text)) return this;
    const java = toJavaText(Buffer.from(text));
    return java.length > SHORT_TEXT_MAX
      ? this.text(text.slice(0, SHORT_TEXT_MAX / 3))
      : this.short(java.length).raw(java);
  }

  /** Writes nothing and returns false unless each character takes one byte. */
  #ascii(text: string): boolean {
    const start = this.#at;
    const at = this.short(text.length).#reserve(text.length);
    const bytes = this.#bytes;
    for (let n = 0; n < text.length; n += 1) {
      const code = text.charCodeAt(n);
      if (code === 0 || code >= 0x80) {
        this.#at = start;
        return false;
      }
      bytes[at + n] = code;
    }
    return true;
  }

  #reserve(size: number): number {
    const end = this.#at + size;
    if (end > this.#bytes.length) {
      const grown = Buffer.allocUnsafe(Math.max(2 * this.#at, end + 512));
      this.#bytes.copy(grown, 0, 0, this.#at);
      this.#bytes = grown;
    }
    return (this.#at = end) - size;
  }
}
