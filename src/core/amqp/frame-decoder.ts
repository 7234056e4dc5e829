/**
 * Decodes a stream of bytes into protocol headers and frames. It checks a frame's announced size before it waits for
 * the rest. Its methods throw `AmqpViolation`; don't call them again after that. Source: AMQP 1.0 §2.2, §2.3, §5.3.1.
 */
import { ReceiveBuffer, otherProtocolIn, ownCopy } from '../../base/index.ts';
import { DESCRIPTOR } from './descriptors.ts';
import { amqpErrors, AmqpViolation, CONDITION, malformedAmqp, overAmqpLimit } from './errors.ts';
import { isSaslType, PERFORMATIVE_FIELD, type Performative } from './performatives.ts';
import { AmqpReader } from './reader.ts';

export const PROTOCOL_HEADER = {
  amqp: Buffer.from('AMQP\x00\x01\x00\x00', 'latin1'),
  sasl: Buffer.from('AMQP\x03\x01\x00\x00', 'latin1'),
} as const;
export type ProtocolLayer = keyof typeof PROTOCOL_HEADER;

/** The size of both a protocol header and a frame's header. */
export const HEADER_BYTES = 8;
export const FRAME_TYPE = { amqp: 0, sasl: 1 } as const;
/** Every peer accepts frames of this size. */
export const FRAME_SIZE_MIN = 512;

/** Maximum number of values in the capabilities, properties and filters of one frame. */
const VALUES_MAX = 1000;
/** Memory for a decoded value. */
const VALUE_BYTES = 64;
/** The first two bytes of a descriptor that is a smallulong. */
const SHORT_DESCRIPTOR = 0x0053;
const EMPTY = Buffer.alloc(0);

/** `body`: null in an empty frame. `payload`: a view of the bytes after a transfer. `memory`: an estimate for `body`. */
export type AmqpFrame = Readonly<{
  channel: number;
  body: Performative | null;
  payload: Buffer;
  memory: number;
}>;

export class AmqpFrameDecoder {
  /** The longest accepted frame, in bytes. */
  frameSizeMax: number;
  readonly #input = new ReceiveBuffer();
  readonly #reader = new AmqpReader(EMPTY, 0, 0, VALUES_MAX);

  constructor(frameSizeMax: number) {
    this.frameSizeMax = frameSizeMax;
  }

  /** Number of bytes received but not decoded yet. */
  get bufferedBytes(): number {
    return this.#input.length;
  }

  /** Keeps a view or a copy of `bytes`. */
  push(bytes: Buffer): void {
    this.#input.push(bytes);
  }

  /**
   * Returns the kind of the next frame, even of an incomplete one. `control`: a disposition, a flow or an empty frame.
   * A frame in an unusual encoding counts as a message.
   */
  peek(): 'message' | 'control' | 'other' {
    const input = this.#input;
    if (!input.has(HEADER_BYTES)) return 'other';
    if (input.bytes.readUInt32BE(input.at) === HEADER_BYTES) return 'control';
    const offset = (input.bytes[input.at + 4] ?? 0) * 4;
    if (!input.has(offset + 3)) return 'other';
    const at = input.at + offset;
    const code = input.bytes[at + 2];
    if (input.bytes.readUInt16BE(at) !== SHORT_DESCRIPTOR || code === DESCRIPTOR.transfer) return 'message';
    return code === DESCRIPTOR.disposition || code === DESCRIPTOR.flow ? 'control' : 'other';
  }

  /** Reads a protocol header. Returns null if more bytes are needed. */
  header(): ProtocolLayer | null {
    const input = this.#input;
    const size = Math.min(input.length, HEADER_BYTES);
    input.has(size);
    const start = input.bytes.subarray(input.at, input.at + size);
    const layer = (['amqp', 'sasl'] as const).find((name) =>
      start.equals(PROTOCOL_HEADER[name].subarray(0, size)),
    );
    if (layer === undefined) throw otherProtocol(start);
    if (size < HEADER_BYTES) return null;
    input.consume(size);
    return layer;
  }

  /** Reads a frame of this layer. Returns null if more bytes are needed. */
  next(layer: ProtocolLayer): AmqpFrame | null {
    const input = this.#input;
    if (!input.has(HEADER_BYTES)) return null;
    const size = input.bytes.readUInt32BE(input.at);
    const offset = (input.bytes[input.at + 4] ?? 0) * 4;
    if (size > this.frameSizeMax) throw tooLarge(size, this.frameSizeMax);
    if (offset < HEADER_BYTES || offset > size) throw framing('a frame whose body starts outside of it');
    if (input.bytes[input.at + 5] !== FRAME_TYPE[layer])
      throw framing(`a frame that is no ${layer.toUpperCase()} frame`);
    if (!input.has(size)) return null;
    const { bytes, at } = input;
    input.consume(size);
    const channel = bytes.readUInt16BE(at + 6);
    if (offset === size) return { channel, body: null, payload: EMPTY, memory: 0 };
    const reader = this.#reader.reset(bytes, at + offset, at + size);
    let body = PERFORMATIVE_FIELD.read(reader);
    if (body === null || isSaslType(body.type) !== (layer === 'sasl'))
      throw malformedAmqp('2.3.2', `a frame without a performative of the ${layer.toUpperCase()} layer`);
    const payload = body.type === 'transfer' ? bytes.subarray(reader.at, at + size) : EMPTY;
    const memory = reader.at - at + reader.values * VALUE_BYTES;
    // These are kept, and their binary values are views.
    if (body.type === 'attach' || body.type === 'open')
      body = PERFORMATIVE_FIELD.read(reader.reset(ownCopy(bytes.subarray(at + offset, at + size))));
    // An idle connection must not keep its last chunk in memory.
    reader.reset(EMPTY);
    return { channel, body, payload, memory };
  }
}

const framing = (what: string): AmqpViolation => malformedAmqp('2.3.1', what, CONDITION.framingError);

const tooLarge = (size: number, max: number): AmqpViolation =>
  overAmqpLimit(
    CONDITION.framingError,
    `announced a frame of ${size} bytes`,
    `the limit is ${max}`,
    "Keep to the max-frame-size in the server's open",
  );

/** `start`: the first bytes from a peer. Source: RFC 8446 §5.1; MQTT 5.0 §3.1.1; RFC 6455 §4.1. */
function otherProtocol(start: Buffer): AmqpViolation {
  const text = start.toString('latin1');
  const [what, remedy] =
    otherProtocolIn(text.startsWith('AMQP\x02') ? Buffer.of(0x16) : start, 'amqp') ??
    (text.startsWith('AMQP')
      ? ['another version of AMQP', 'Use a library for AMQP 1.0 or 0-9-1']
      : ['another protocol', 'Use a library for AMQP 1.0, such as Qpid JMS']);
  return new AmqpViolation('LS_AMQP_HEADER', CONDITION.framingError, amqpErrors.LS_AMQP_HEADER(what, remedy));
}
