/**
 * Reads the fields of one packet in order, and refuses any that are malformed. Source: MQTT 3.1.1 §1.5; MQTT
 * 5.0 §1.5.
 */
import { isAsciiAt, isUtf8 } from '../../base/index.ts';
import { CLAUSE } from './clauses.ts';
import { malformed, unexpected } from './errors.ts';
import type { ProtocolLevel } from './packet.ts';

export class PacketReader {
  /** For a CONNECT, set when its first fields have been read. */
  level: ProtocolLevel;
  readonly #bytes: Buffer;
  #end: number;
  #at: number;
  /** The end of the packet while its properties are being read; otherwise 0. */
  #packetEnd = 0;

  /** Reads `bytes` from `start` up to `end`. */
  constructor(level: ProtocolLevel, bytes: Buffer, start: number, end: number) {
    this.level = level;
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  /** Number of bytes left in the packet, or in its properties while these are being read. */
  get left(): number {
    return this.#end - this.#at;
  }

  /** The position of the next field. */
  get at(): number {
    return this.#at;
  }

  u8(): number {
    // The index is valid, because `#step` has checked it.
    return this.#bytes[this.#step(1)] ?? 0;
  }

  u16(): number {
    return this.#u16At(this.#step(2));
  }

  u32(): number {
    return this.#bytes.readUInt32BE(this.#step(4));
  }

  /** Source: MQTT 5.0 §1.5.5. */
  varint(): number {
    let value = 0;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.u8();
      value += (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      if (byte === 0 && shift > 0)
        throw malformed(this.level, 'MQTT-1.5.5-1', 'a variable byte integer with a byte too many');
      return value;
    }
    throw malformed(
      this.level,
      CLAUSE.lengthBytes[this.level],
      'a variable byte integer of more than four bytes',
    );
  }

  /** Source: MQTT-2.3.1-1; MQTT 5.0 MQTT-2.2.1-3. */
  packetId(): number {
    const packetId = this.u16();
    if (packetId !== 0) return packetId;
    const violation = this.level === 5 ? unexpected : malformed;
    throw violation(this.level, CLAUSE.packetId[this.level], 'packet identifier 0');
  }

  /** A byte order mark is kept (MQTT-1.5.3-3). Source: MQTT-1.5.3-1, MQTT-1.5.3-2. */
  text(): string {
    const size = this.u16();
    const at = this.#step(size);
    const text = this.#bytes.toString('utf8', at, at + size);
    this.#checkText(text, at, size);
    return text;
  }

  /** Skips the next string if it is this ASCII text, which is not empty. That is faster than decoding it. */
  skipIf(text: string): boolean {
    const size = text.length;
    if (size === 0 || this.left < 2 + size || this.#u16At(this.#at) !== size) return false;
    if (!isAsciiAt(this.#bytes, this.#at + 2, text)) return false;
    this.#at += 2 + size;
    return true;
  }

  /** Checks a string without creating it. */
  skipText(): void {
    const size = this.u16();
    const at = this.#step(size);
    if (!this.#isAscii(at, size)) this.#checkText(this.#bytes.toString('utf8', at, at + size), at, size);
  }

  /** Returns a view. */
  bytes(): Buffer {
    const size = this.u16();
    const at = this.#step(size);
    return this.#bytes.subarray(at, at + size);
  }

  /** Returns a view of the bytes between two positions that were read. */
  between(from: number, to: number): Buffer {
    return this.#bytes.subarray(from, to);
  }

  /** Returns a view of the bytes read since `from`. */
  since(from: number): Buffer {
    return this.#bytes.subarray(from, this.#at);
  }

  /** Returns a view of the rest. */
  rest(): Buffer {
    const at = this.#step(this.left);
    return this.#bytes.subarray(at, this.#end);
  }

  /**
   * Starts reading properties. Only properties may follow until `closeProperties`. Source: MQTT 5.0 §2.2.2.1.
   */
  openProperties(): void {
    const size = this.varint();
    if (size > this.left)
      throw malformed(this.level, '2.2.2.1', 'a property length that goes beyond its packet');
    this.#packetEnd = this.#end;
    this.#end = this.#at + size;
  }

  closeProperties(): void {
    this.#end = this.#packetEnd;
    this.#packetEnd = 0;
  }

  /** Checks that nothing follows the last field. Source: §2.2.3; MQTT 5.0 §2.1.4. */
  close(): void {
    if (this.left > 0)
      throw malformed(this.level, CLAUSE.remainingLength[this.level], `${this.left} bytes too many`);
  }

  #u16At(at: number): number {
    return ((this.#bytes[at] ?? 0) << 8) | (this.#bytes[at + 1] ?? 0);
  }

  #step(size: number): number {
    const at = this.#at;
    if (size > this.#end - at)
      throw this.#packetEnd === 0
        ? malformed(this.level, CLAUSE.remainingLength[this.level], 'a field that ends beyond its packet')
        : malformed(this.level, '2.2.2.1', 'a property that ends beyond the property length');
    this.#at = at + size;
    return at;
  }

  /**
   * Returns true if there are only ASCII characters and no null characters, so no further checks are needed.
   */
  #isAscii(at: number, size: number): boolean {
    const bytes = this.#bytes;
    for (let n = at; n < at + size; n += 1) {
      const byte = bytes[n] ?? 0;
      if (byte === 0 || byte >= 0x80) return false;
    }
    return true;
  }

  #checkText(text: string, at: number, size: number): void {
    if (text.includes('\0'))
      throw malformed(this.level, CLAUSE.nullCharacter[this.level], 'a null character in a string');
    // The decoder replaces malformed bytes with U+FFFD.
    if (text.includes('\ufffd') && !isUtf8(this.#bytes.subarray(at, at + size)))
      throw malformed(this.level, CLAUSE.utf8[this.level], 'a string that is not UTF-8');
  }
}
