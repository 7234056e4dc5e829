/** Decodes a stream of bytes into frames. It looks at each byte once, however they are split. Source: STOMP 1.2, "Augmented BNF". */
import { otherProtocolIn } from '../../base/index.ts';
import { badFrame, otherProtocol, overLimit } from './errors.ts';
import { StompFrame, type Header, type StompVersion } from './frame.ts';

const [NUL, LF, CR] = [0, 10, 13] as const;
const [LOGIN_BYTES_MAX, HEAD_BYTES_MAX, HEADERS_MAX] = [16 * 1024, 192 * 1024, 1_000] as const;
const SHARED_HEAD_MAX = 2_048;
/** The chunk that ends a frame can have this much of the next ones. */
const NEXT_BYTES = 64 * 1024;
const UNESCAPED: Readonly<Record<string, string>> = { '\\n': '\n', '\\r': '\r', '\\c': ':', '\\\\': '\\' };
const NO_BYTES: Buffer = Buffer.alloc(0);

export class StompDecoder {
  /** Null until it is agreed. CONNECT has no escapes. */
  version: StompVersion | null = null;
  /** Null before the login. */
  messageSizeMax: number | null = null;
  /** The frame whose body is awaited, or has failed. */
  unfinished: StompFrame | null = null;
  /** The input from the start of the next frame on. Bytes are never overwritten, so views of them stay valid. */
  #bytes = NO_BYTES;
  /** The unused memory right after it. */
  #spare = 0;
  #searched = 0;
  #bodyAt = 0;
  #length: number | undefined;

  get bufferedBytes(): number {
    return this.#bytes.length;
  }

  /** Keeps a view or a copy of `bytes`. */
  push(bytes: Buffer): void {
    const { buffer, byteOffset, length } = this.#bytes;
    if (length === 0) {
      this.#bytes = bytes;
      return this.#consume(0);
    }
    const total = length + bytes.length;
    if (bytes.length <= this.#spare) {
      this.#bytes = Buffer.from(buffer, byteOffset, total);
      this.#spare -= bytes.length;
    } else {
      const expected =
        this.unfinished === null ? Infinity : this.#bodyAt + (this.#length ?? Infinity) + NEXT_BYTES;
      this.#spare = total < expected ? Math.min(length, expected - total) : length;
      const grown = Buffer.allocUnsafe(total + this.#spare);
      grown.set(this.#bytes);
      this.#bytes = grown.subarray(0, total);
    }
    this.#bytes.set(bytes, length);
  }

  /** See `ProtocolHandler.nextInput`. */
  peek(): 'message' | 'control' | 'other' {
    const start = this.#bytes.toString('latin1', 0, 3);
    return start === 'SEN' ? 'message' : start === 'ACK' || start === 'NAC' ? 'control' : 'other';
  }

  /** Returns null if more bytes are needed. Throws `WireError`; don't call it again after that. */
  next(): StompFrame | null {
    const frame = this.unfinished ?? this.#readHead();
    if (frame === null) return null;
    const bytes = this.#bytes;
    const end = this.#length === undefined ? bytes.indexOf(NUL, this.#searched) : this.#bodyAt + this.#length;
    const max = this.messageSizeMax;
    if ((end < 0 ? bytes.length : end) > (max ?? LOGIN_BYTES_MAX))
      throw overLimit(
        'a frame that is too large',
        max === null
          ? `the limit before the login is ${LOGIN_BYTES_MAX} bytes`
          : `amqp.messageSizeMax is ${max}`,
      );
    this.#searched = bytes.length;
    if (end < 0 || end >= bytes.length) return null;
    if (bytes[end] !== NUL)
      throw badFrame(
        'a body that does not end after its content-length',
        'Count its bytes, not its characters',
      );
    frame.body = bytes.subarray(this.#bodyAt, end);
    this.#consume(end + 1);
    return frame;
  }

  /** Also passes over the heart-beats that follow. */
  #consume(size: number): void {
    const bytes = this.#bytes;
    let at = size;
    while (bytes[at] === LF || bytes[at] === CR || (bytes[at] === NUL && this.version !== null)) at += 1;
    this.#bytes = at === bytes.length ? NO_BYTES : bytes.subarray(at);
    if (at === bytes.length) this.#spare = 0;
    this.#searched = 0;
    this.unfinished = null;
  }

  #readHead(): StompFrame | null {
    const bytes = this.#bytes;
    const other = this.version === null ? otherProtocolIn(bytes, 'stomp') : null;
    if (other !== null) throw otherProtocol(...other);
    const max = this.messageSizeMax === null ? LOGIN_BYTES_MAX : HEAD_BYTES_MAX;
    for (let at = this.#searched; at < bytes.length; at += 1) {
      if (at > max) throw overLimit('headers that are too long', `the limit is ${max} bytes`);
      if (bytes[at] === NUL) throw badFrame('a NUL among its headers', 'End the headers with an empty line');
      if (bytes[at] !== LF || bytes[bytes[at - 1] === CR ? at - 2 : at - 1] !== LF) continue;
      this.#bodyAt = this.#searched = at + 1;
      const frame = (this.unfinished = this.#parse(bytes.toString('utf8', 0, at + 1)));
      // Some clients repeat all headers of a message in its ACK.
      this.#length = /^N?ACK$/.test(frame.command) ? undefined : frame.integer('content-length');
      if ((this.#length ?? 0) < 0)
        throw badFrame('a negative content-length', 'Give the number of bytes in the body');
      return frame;
    }
    this.#searched = bytes.length;
    return null;
  }

  #parse(head: string): StompFrame {
    const [command = '', ...lines] = head.split(/\r?\n/).slice(0, -2);
    if (lines.length > HEADERS_MAX) throw overLimit(`${lines.length} headers`, `the limit is ${HEADERS_MAX}`);
    const read =
      this.version === null ? String : this.version === '1.0' ? (text: string) => text.trim() : unescaped;
    // A part of a string keeps all of it in memory, and some headers are kept for long.
    const own = head.length > SHARED_HEAD_MAX ? (line: string) => Buffer.from(line).toString() : String;
    const headers = lines.map(own).map((line, n): Header => {
      const colon = line.indexOf(':');
      // The line is not quoted, because it may have a password.
      if (colon < 1)
        throw badFrame(
          `a frame whose line ${n + 2} is not a header`,
          'Write name:value, and an empty line before the body',
        );
      return [read(line.slice(0, colon)), read(line.slice(colon + 1))];
    });
    return new StompFrame(command.trim(), headers);
  }
}

/** An undefined escape stays as it is, as in ActiveMQ, because some libraries escape nothing. */
const unescaped = (text: string): string => text.replace(/\\[nrc\\]/g, (found) => UNESCAPED[found] ?? found);
