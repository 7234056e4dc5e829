/** Decodes a stream of frames into methods, each with its content. Channels may send their messages in turns. Source: AMQP 0-9-1 §4.2. */
import { ownCopy, ReceiveBuffer } from '../../base/index.ts';
import { badFrame } from './errors.ts';
import { FieldReader } from './fields.ts';
import { BASIC_CLASS, FRAME, FRAME_BYTES_MAX, FRAME_END, FRAME_OVERHEAD, HEAD_BYTES } from './frames.ts';
import { readMethod, type Method } from './methods.ts';

export const AMQP_091_HEADER = Buffer.from('AMQP\0\0\x09\x01', 'latin1');
/** Older libraries name version 0-9, and mean the same. */
const EARLIER_HEADER = Buffer.from('AMQP\x01\x01\0\x09', 'latin1');

/** `start`: the first eight bytes of a connection. */
export const isAmqp091Header = (start: Buffer): boolean =>
  start.equals(AMQP_091_HEADER) || start.equals(EARLIER_HEADER);

/** `body`: null if `size` is above the limit. `properties` and `body` may be views. */
export type Content = Readonly<{ properties: Buffer; size: number; body: Buffer | null }>;

export type Command = Readonly<{ channel: number; method: Method; content: Content | null }>;

/** `left`: the bytes of the body that have yet to arrive; null before the header. `parts`: null if they are passed over. */
type Unfinished = {
  readonly method: Method;
  properties: Buffer;
  size: number;
  left: number | null;
  parts: Buffer[] | null;
  bytes: number;
};

const WITH_CONTENT: ReadonlySet<Method['name']> = new Set([
  'basic.publish',
  'basic.deliver',
  'basic.get-ok',
  'basic.return',
]);
const NO_BYTES = Buffer.alloc(0);
/** The memory for a part of an unfinished message, besides its bytes. */
const PART_BYTES = 200;
/** The class and method of basic.publish, basic.ack, basic.reject and basic.nack. */
const [PUBLISH, ...OUTCOMES] = [40, 80, 90, 120].map((method) => (BASIC_CLASS << 16) + method);

export class Amqp091Decoder {
  /** Null before the login, when no message is accepted. */
  messageSizeMax: number | null = null;
  /** The limit for `unfinishedBytes`. */
  unfinishedMax = Infinity;
  /** The memory for messages whose last frames have not arrived. */
  unfinishedBytes = 0;
  readonly #input = new ReceiveBuffer();
  readonly #unfinished = new Map<number, Unfinished>();

  get bufferedBytes(): number {
    return this.#input.length;
  }

  /** Takes the bytes after the protocol header, and keeps a view or a copy. */
  push(bytes: Buffer): void {
    this.#input.push(bytes);
  }

  /** See `ProtocolHandler.nextInput`. */
  peek(): 'message' | 'control' | 'other' {
    const input = this.#input;
    if (!input.has(1)) return 'other';
    const type = input.bytes[input.at];
    if (type !== FRAME.method) return type === FRAME.heartbeat ? 'control' : 'message';
    const id = input.has(HEAD_BYTES + 4) ? input.bytes.readUInt32BE(input.at + HEAD_BYTES) : 0;
    return id === PUBLISH ? 'message' : OUTCOMES.includes(id) ? 'control' : 'other';
  }

  /** Returns null if more bytes are needed. Throws `WireError`; don't call it again after that. */
  next(): Command | 'heartbeat' | null {
    for (const input = this.#input; input.has(HEAD_BYTES);) {
      const size = input.bytes.readUInt32BE(input.at + 3);
      // As in RabbitMQ, the limit applies to the payload, because some libraries take it that way.
      if (size > FRAME_BYTES_MAX)
        throw badFrame(
          `a frame of ${size} bytes, but the limit is ${FRAME_BYTES_MAX}`,
          'Put large values into the body',
        );
      if (!input.has(size + FRAME_OVERHEAD)) return null;
      const { bytes, at } = input;
      const [type, channel] = [bytes.readUInt8(at), bytes.readUInt16BE(at + 1)];
      if (bytes[at + HEAD_BYTES + size] !== FRAME_END) throw badFrame('a frame without its end byte');
      input.consume(size + FRAME_OVERHEAD);
      if (type === FRAME.heartbeat) return 'heartbeat';
      const command = this.#read(type, channel, bytes.subarray(at + HEAD_BYTES, at + HEAD_BYTES + size));
      if (command !== null) return command;
    }
    return null;
  }

  #read(type: number, channel: number, payload: Buffer): Command | null {
    const message = this.#unfinished.get(channel);
    const expected = message === undefined ? FRAME.method : message.left === null ? FRAME.header : FRAME.body;
    if (type !== expected)
      throw badFrame(
        `a frame of type ${type} on channel ${channel}, where one of type ${expected} was due`,
        'Use each channel from one thread at a time',
      );
    if (message !== undefined)
      return message.left === null
        ? this.#readHeader(channel, message, payload)
        : this.#readBody(channel, message, payload);
    const method = readMethod(payload);
    if (!WITH_CONTENT.has(method.name)) return { channel, method, content: null };
    if (this.messageSizeMax === null) throw badFrame('a message before its login');
    const begun = { method, properties: NO_BYTES, size: 0, left: null, parts: [], bytes: 0 };
    this.#unfinished.set(channel, begun);
    this.#hold(begun, payload);
    return null;
  }

  #readHeader(channel: number, message: Unfinished, payload: Buffer): Command | null {
    const reader = new FieldReader(payload);
    if (reader.u32() >>> 16 !== BASIC_CLASS) throw badFrame('a content header of another class than basic');
    const size = (message.size = message.left = reader.u64());
    const properties = payload.subarray(reader.at);
    const isTooLarge = size > (this.messageSizeMax ?? 0);
    message.properties = this.#input.length >= size ? properties : ownCopy(properties);
    if (isTooLarge) message.parts = null;
    this.#hold(message, properties);
    // The client hears of it at once, and the rest of its body is passed over.
    if (isTooLarge) return { channel, method: message.method, content: { properties, size, body: null } };
    return size === 0 ? this.#finish(channel, message) : null;
  }

  #readBody(channel: number, message: Unfinished, payload: Buffer): Command | null {
    const left = (message.left = (message.left ?? 0) - payload.length);
    if (left < 0) throw badFrame('a body that is longer than its header says');
    if (left === 0) {
      message.parts?.push(payload);
      return this.#finish(channel, message);
    }
    if (message.parts === null) return null;
    // A small view would keep all that has arrived with it in memory.
    message.parts.push(4 * payload.length < payload.buffer.byteLength ? ownCopy(payload) : payload);
    this.#hold(message, payload);
    return null;
  }

  #hold(message: Unfinished, { length }: Buffer): void {
    message.bytes += length + PART_BYTES;
    this.unfinishedBytes += length + PART_BYTES;
    if (this.unfinishedBytes > this.unfinishedMax)
      throw badFrame(
        `unfinished messages of more than ${this.unfinishedMax} bytes`,
        'Use larger frames, or send fewer messages at a time',
      );
  }

  #finish(channel: number, { method, properties, size, parts, bytes }: Unfinished): Command | null {
    this.#unfinished.delete(channel);
    this.unfinishedBytes -= bytes;
    if (parts === null) return null;
    const body = parts.length > 1 ? Buffer.concat(parts) : (parts[0] ?? NO_BYTES);
    return { channel, method, content: { properties, size, body } };
  }
}
