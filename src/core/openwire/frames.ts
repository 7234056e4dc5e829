/** A frame is a 32-bit size and one command. The decoder checks that size before it waits for the rest. */
import { otherProtocolIn, protocolOpenedBy, ReceiveBuffer } from '../../base/index.ts';
import { BLOB, COMMAND, inputOf, type Command, type CommandDraft } from './commands.ts';
import { DataReader, DataWriter } from './data-stream.ts';
import { otherProtocol, overLimit } from './errors.ts';

const SIZE_BYTES = 4;
const OPENING_BYTES = 8;
/** For all commands but messages: before the login, and after it. */
const [LOGIN_BYTES_MAX, COMMAND_BYTES_MAX] = [16 * 1024, 256 * 1024] as const;

/** Longer bytes are not copied into their frame, so that subscribers can share them. */
const COPIED_BYTES_MAX = 64 * 1024;

class FrameWriter extends DataWriter {
  readonly views: Readonly<{ at: number; bytes: Uint8Array }>[] = [];

  override raw(bytes: Uint8Array): this {
    if (bytes.length < COPIED_BYTES_MAX) return super.raw(bytes);
    this.views.push({ at: this.written.length, bytes });
    return this;
  }
}

/** Returns the frame in pieces. `size`: roughly that of the frame. */
export function commandPieces(command: CommandDraft, size?: number): readonly Uint8Array[] {
  const writer = new FrameWriter(size !== undefined && size < COPIED_BYTES_MAX ? size : undefined).int(0);
  COMMAND.write(writer, command);
  const { written, views } = writer;
  written.writeUInt32BE(views.reduce((sum, { bytes }) => sum + bytes.length, written.length - SIZE_BYTES));
  if (views.length === 0) return [written];
  const pieces = views.flatMap(({ at, bytes }, n) => [written.subarray(views[n - 1]?.at ?? 0, at), bytes]);
  return [...pieces, written.subarray(views.at(-1)?.at)].filter(({ length }) => length > 0);
}

export const encodeCommand = (command: CommandDraft): Buffer => Buffer.concat(commandPieces(command));

export class OpenWireDecoder {
  /** Null before the login. */
  messageSizeMax: number | null = null;
  readonly #input = new ReceiveBuffer();
  #isOpened = false;
  /** The rest of a message that is too large. */
  #toSkip = 0;

  get bufferedBytes(): number {
    return this.#input.length;
  }

  /** Keeps a view or a copy of `bytes`. */
  push(bytes: Buffer): void {
    const skipped = Math.min(this.#toSkip, bytes.length);
    this.#toSkip -= skipped;
    this.#input.push(skipped === 0 ? bytes : bytes.subarray(skipped));
  }

  /** Returns the kind of the next frame, even of an incomplete one. */
  peek(): ReturnType<typeof inputOf> {
    const input = this.#input;
    return input.has(SIZE_BYTES + 1) ? inputOf(input.bytes[input.at + SIZE_BYTES] ?? 0) : 'other';
  }

  /** Returns null if more bytes are needed. Throws `WireError`; don't call it again after that. */
  next(): Command | null {
    const input = this.#input;
    if (!input.has(this.#isOpened ? SIZE_BYTES + 1 : OPENING_BYTES)) return null;
    if (!this.#isOpened) checkOpening(input.bytes.subarray(input.at));
    this.#isOpened = true;
    const size = SIZE_BYTES + input.bytes.readUInt32BE(input.at);
    const max = this.messageSizeMax === null ? LOGIN_BYTES_MAX : COMMAND_BYTES_MAX;
    if (this.messageSizeMax !== null && this.peek() === 'message') {
      if (size > this.messageSizeMax) return this.#skipMessage(size);
    } else if (size > max) throw overLimit(`a command of ${size} bytes`, `the limit is ${max}`);
    if (!input.has(size)) return null;
    const reader = new DataReader(input.bytes, input.at + SIZE_BYTES, input.at + size);
    input.consume(size);
    return COMMAND.read(reader);
  }

  /** If the connection ended instead, a client with failover would send the message again for ever. */
  #skipMessage(size: number): Command | null {
    const input = this.#input;
    const arrived = Math.min(size, input.length);
    if (!input.has(Math.max(arrived, Math.min(size, COMMAND_BYTES_MAX)))) return null;
    const start = BLOB.read(new DataReader(input.bytes, input.at + SIZE_BYTES + 1, input.at + arrived));
    input.consume(arrived);
    this.#toSkip = size - arrived;
    return { ...start, kind: 'Oversized', size };
  }
}

function checkOpening(start: Buffer): void {
  if (protocolOpenedBy(start) === 'openwire') return;
  throw otherProtocol(
    ...(otherProtocolIn(start, 'openwire') ?? ['another protocol', "Use ActiveMQ's client library"]),
  );
}
