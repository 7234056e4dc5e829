/**
 * The frames of a WebSocket, on the server's side. The decoder passes on payload as it arrives, and keeps at most one
 * header and one control frame. So a message may have any length. Source: RFC 6455 §5.
 */

export const OPCODE = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
/** Source: RFC 6455 §7.4.1. */
export const CLOSE_CODE = { normal: 1000, protocolError: 1002, unsupportedData: 1003, tooBig: 1009 } as const;

const [FINAL, RESERVED_BITS, OPCODE_BITS, CONTROL] = [0x80, 0x70, 0x0f, 0x08];
const [MASKED, LENGTH_BITS] = [0x80, 0x7f];
/** These two lengths mean that the real one follows, in 16 or 64 bits. */
const [LENGTH_16, LENGTH_64] = [126, 127];
const CONTROL_BYTES_MAX = 125;
const MASK_BYTES = 4;
const HEADER_BYTES_MAX = 2 + 8 + MASK_BYTES;
const OPCODES: readonly number[] = Object.values(OPCODE);

/** Returns the header of a server's frame, which is a whole message and has no mask. */
export function frameHeader(opcode: number, length: number): Buffer {
  const extraBytes = length < LENGTH_16 ? 0 : length <= 0xffff ? 2 : 8;
  const header = Buffer.allocUnsafe(2 + extraBytes);
  header[0] = FINAL | opcode;
  header[1] = extraBytes === 0 ? length : extraBytes === 2 ? LENGTH_16 : LENGTH_64;
  if (extraBytes === 2) header.writeUInt16BE(length, 2);
  if (extraBytes === 8) header.writeBigUInt64BE(BigInt(length), 2);
  return header;
}

/** The end of a WebSocket. `violation`: the rule that the client broke; null if it has sent a close frame. */
export type Closing = Readonly<{ code: number; violation: string | null }>;

const violated = (violation: string, code: number = CLOSE_CODE.protocolError): Closing => ({
  code,
  violation,
});

export class FrameDecoder {
  readonly #onPing: (payload: Buffer) => void;
  readonly #acceptsText: boolean;
  readonly #header = Buffer.alloc(HEADER_BYTES_MAX);
  /** How much of the current header has arrived, and its length as far as that is known. */
  #headerAt = 0;
  #headerBytes = 2;
  /** How much of the current payload has arrived, and its length. */
  #payloadAt = 0;
  #payloadBytes = 0;
  /** The payload of the current frame, if it is a control frame. */
  #control: Buffer | null = null;
  /** The last data frame was not the end of its message. */
  #isFragmented = false;
  #closing: Closing | null = null;

  constructor(onPing: (payload: Buffer) => void, acceptsText = false) {
    this.#acceptsText = acceptsText;
    this.#onPing = onPing;
  }

  /** Null while the WebSocket is open. Bytes after its end are ignored. */
  get closing(): Closing | null {
    return this.#closing;
  }

  /** Returns the payload of the messages in the next bytes of the connection. Overwrites `chunk`. */
  decode(chunk: Buffer): Buffer {
    let [at, end] = [0, 0];
    while (at < chunk.length && this.#closing === null) {
      if (this.#headerAt < this.#headerBytes) this.#addToHeader(chunk.readUInt8(at++));
      else {
        const piece = chunk.subarray(
          at,
          at + Math.min(this.#payloadBytes - this.#payloadAt, chunk.length - at),
        );
        unmask(piece, this.#header.readUInt32BE(this.#headerBytes - MASK_BYTES), this.#payloadAt);
        if (this.#control === null) end += piece.copy(chunk, end);
        else piece.copy(this.#control, this.#payloadAt);
        at += piece.length;
        this.#payloadAt += piece.length;
      }
      if (this.#headerAt === this.#headerBytes && this.#payloadAt === this.#payloadBytes) this.#endFrame();
    }
    const payload = chunk.subarray(0, end);
    // A view would keep the whole chunk in memory, however little payload it has.
    return end < chunk.length / 2 ? Buffer.from(payload) : payload;
  }

  #addToHeader(byte: number): void {
    const header = this.#header;
    header[this.#headerAt++] = byte;
    if (this.#headerAt < this.#headerBytes) return;
    const length = header.readUInt8(1) & LENGTH_BITS;
    if (this.#headerAt === 2) {
      this.#closing = violationIn(header.readUInt8(0), byte, this.#isFragmented, this.#acceptsText);
      this.#headerBytes += (length === LENGTH_16 ? 2 : length === LENGTH_64 ? 8 : 0) + MASK_BYTES;
      return;
    }
    this.#payloadBytes =
      length === LENGTH_16
        ? header.readUInt16BE(2)
        : length === LENGTH_64
          ? Number(header.readBigUInt64BE(2))
          : length;
    if (!Number.isSafeInteger(this.#payloadBytes))
      this.#closing = violated('it announced a frame of more than 8 PiB', CLOSE_CODE.tooBig);
    else if ((header.readUInt8(0) & CONTROL) !== 0) this.#control = Buffer.allocUnsafe(length);
  }

  #endFrame(): void {
    const [first, control] = [this.#header.readUInt8(0), this.#control];
    this.#headerAt = this.#payloadAt = this.#payloadBytes = 0;
    this.#headerBytes = 2;
    this.#control = null;
    if (control === null) this.#isFragmented = (first & FINAL) === 0;
    else if ((first & OPCODE_BITS) === OPCODE.ping) this.#onPing(control);
    else if ((first & OPCODE_BITS) === OPCODE.close) this.#closing = closingFor(control);
  }
}

/** Checks the first two bytes of a client's frame. */
function violationIn(
  first: number,
  second: number,
  isFragmented: boolean,
  acceptsText: boolean,
): Closing | null {
  const opcode = first & OPCODE_BITS;
  if ((first & RESERVED_BITS) !== 0) return violated('it sent a compressed frame, or used another extension');
  if (!OPCODES.includes(opcode)) return violated(`it sent a frame with the unknown opcode ${opcode}`);
  if ((second & MASKED) === 0) return violated('it sent a frame without a mask');
  if ((opcode & CONTROL) !== 0)
    return (first & FINAL) === 0 || (second & LENGTH_BITS) > CONTROL_BYTES_MAX
      ? violated(`it sent a control frame in fragments, or with more than ${CONTROL_BYTES_MAX} bytes`)
      : null;
  if ((opcode === OPCODE.continuation) !== isFragmented)
    return violated('it sent the fragments of its messages out of order');
  // Source: MQTT-6.0.0-1.
  return opcode === OPCODE.text && !acceptsText
    ? violated('it sent a text message, but MQTT and AMQP need binary messages', CLOSE_CODE.unsupportedData)
    : null;
}

/** The answer to a close frame repeats its code. Source: RFC 6455 §5.5.1, §7.4.2. */
function closingFor(payload: Buffer): Closing {
  const code = payload.length === 0 ? CLOSE_CODE.normal : payload.length === 1 ? 0 : payload.readUInt16BE(0);
  const isValid =
    (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code < 5000);
  return isValid ? { code, violation: null } : violated('it sent a close frame with an invalid code');
}

/** `offset`: the position of `bytes` in the payload of their frame. */
function unmask(bytes: Buffer, mask: number, offset: number): void {
  const bits = 8 * (offset % MASK_BYTES);
  const rotated = (mask << bits) | (mask >>> (32 - bits));
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  for (; at + MASK_BYTES <= bytes.length; at += MASK_BYTES) view.setInt32(at, view.getInt32(at) ^ rotated);
  for (let shift = 24; at < bytes.length; at += 1, shift -= 8)
    view.setUint8(at, view.getUint8(at) ^ (rotated >>> shift));
}
