/**
 * Writes the frames of one connection. It collects them in one buffer until `flush`, and merges the dispositions of
 * neighbouring deliveries. Large payloads are passed on as views. Source: AMQP 1.0 §2.3, §2.7.5, §2.7.6.
 */
import { isSameState, STATE_FIELD, type DeliveryState } from './delivery-state.ts';
import { DESCRIPTOR } from './descriptors.ts';
import {
  FRAME_SIZE_MIN,
  FRAME_TYPE,
  HEADER_BYTES,
  PROTOCOL_HEADER,
  type ProtocolLayer,
} from './frame-decoder.ts';
import {
  isSaslType,
  PERFORMATIVE_FIELD,
  type Performative,
  type PerformativeDraft,
} from './performatives.ts';
import { NO_FIELDS } from './value.ts';
import { AmqpWriter } from './writer.ts';

/** A shorter part of a payload is copied, which costs less than a write of its own. */
const VIEW_BYTES_MIN = 2048;
/** This many bytes are written without a `flush`, so that the socket's backlog shows them. */
const BATCH_BYTES = 16 * 1024;
/** The first two bytes after a frame's size: the body follows the header immediately. */
const OFFSET = (HEADER_BYTES / 4) << 24;
/** So many characters of a description fit into the smallest frame. */
const SHORT_DESCRIPTION = 120;

export type FrameOutput = Readonly<{
  /** Gets bytes for the peer. They are never changed afterwards. */
  write: (bytes: Uint8Array) => void;
  /** Called when the first output after a `flush` starts to wait for the next one. Don't flush during this call. */
  onOutput?: () => void;
}>;

/** A message that is being sent. `transfer` advances `sent`. */
export type OutgoingTransfer = {
  readonly handle: number;
  readonly id: number;
  readonly isSettled: boolean;
  readonly state: DeliveryState | null;
  readonly parts: readonly Uint8Array[];
  /** The length of all parts. */
  readonly size: number;
  sent: number;
};

export class AmqpFrameWriter {
  /** The longest frame that the peer accepts. */
  frameSizeMax = FRAME_SIZE_MIN;
  readonly #output: FrameOutput;
  readonly #writer = new AmqpWriter(2048);
  #isWaiting = false;
  /** The disposition that may still grow. There is none while `#state` is null. */
  #state: DeliveryState | null = null;
  readonly #range = { channel: 0, isReceiver: false, first: 0, last: 0, isSettled: false };

  constructor(output: FrameOutput) {
    this.#output = output;
  }

  header(layer: ProtocolLayer): void {
    this.#wake();
    this.#writer.raw(PROTOCOL_HEADER[layer]);
  }

  /** Writes a frame without a body. */
  empty(): void {
    this.#finish(this.#begin(0, FRAME_TYPE.amqp), 0);
  }

  /** Shortens an error that makes the frame too long. Returns false, and writes nothing, if it still is. */
  frame(channel: number, body: PerformativeDraft): boolean {
    this.#writeRange();
    return this.#frame(channel, body) || this.#frame(channel, shortened(body));
  }

  /** Writes the next frame of a message. Its tag is its ID. Returns true if that frame was the last. */
  transfer(channel: number, transfer: OutgoingTransfer): boolean {
    const writer = this.#writer;
    const start = this.#begin(channel, FRAME_TYPE.amqp);
    let size = transfer.size - transfer.sent;
    this.#transferBody(transfer, false);
    const hasMore = writer.length - start + size > this.frameSizeMax;
    if (hasMore) {
      writer.truncate(start + HEADER_BYTES);
      this.#transferBody(transfer, true);
      size = this.frameSizeMax - (writer.length - start);
    }
    this.#finish(start, size);
    this.#payload(transfer.parts, transfer.sent, size);
    transfer.sent += size;
    if (writer.length >= BATCH_BYTES) this.#pass();
    return !hasMore;
  }

  /** Gives one delivery a state. The frame precedes all later ones, except for transfers. */
  disposition(
    channel: number,
    isReceiver: boolean,
    id: number,
    isSettled: boolean,
    state: DeliveryState,
  ): void {
    const range = this.#range;
    const isNeighbour =
      this.#state !== null &&
      id === range.last + 1 &&
      channel === range.channel &&
      isReceiver === range.isReceiver &&
      isSettled === range.isSettled &&
      isSameState(state, this.#state);
    if (!isNeighbour) {
      this.#writeRange();
      this.#wake();
      this.#state = state;
      range.channel = channel;
      range.isReceiver = isReceiver;
      range.first = id;
      range.isSettled = isSettled;
    }
    range.last = id;
  }

  /** Makes the dispositions so far precede later transfers too. */
  endDispositions(): void {
    this.#writeRange();
  }

  flush(): void {
    if (!this.#isWaiting) return;
    this.#writeRange();
    this.#isWaiting = false;
    this.#pass();
  }

  #frame(channel: number, body: PerformativeDraft): boolean {
    const start = this.#begin(channel, isSaslType(body.type) ? FRAME_TYPE.sasl : FRAME_TYPE.amqp);
    PERFORMATIVE_FIELD.write(this.#writer, body as Performative);
    const fits = this.#writer.length - start <= this.frameSizeMax;
    if (fits) this.#finish(start, 0);
    else this.#writer.truncate(start);
    if (this.#writer.length >= BATCH_BYTES) this.#pass();
    return fits;
  }

  #transferBody({ handle, id, isSettled, state }: OutgoingTransfer, hasMore: boolean): void {
    const writer = this.#writer;
    const position = writer.descriptor(DESCRIPTOR.transfer).open();
    writer.uint(handle).uint(id).binaryHead(4).u32(id).uint(0).boolean(isSettled).boolean(hasMore);
    if (state !== null) STATE_FIELD.write(writer.null(), state);
    writer.closeList(position, state === null ? 6 : 8);
  }

  /** Writes `size` bytes of the parts, starting at `from`. */
  #payload(parts: readonly Uint8Array[], from: number, size: number): void {
    let offset = 0;
    for (const part of parts) {
      const start = Math.max(from - offset, 0);
      const end = Math.min(from + size - offset, part.length);
      offset += part.length;
      if (end <= start) continue;
      const piece = end - start === part.length ? part : part.subarray(start, end);
      if (piece.length < VIEW_BYTES_MIN) this.#writer.raw(piece);
      else {
        this.#pass();
        this.#output.write(piece);
      }
    }
  }

  #writeRange(): void {
    const state = this.#state;
    if (state === null) return;
    this.#state = null;
    const { channel, isReceiver, first, last, isSettled } = this.#range;
    if (state.type !== 'accepted') {
      this.frame(channel, { type: 'disposition', isReceiver, first, last, isSettled, state });
      return;
    }
    const writer = this.#writer;
    const start = this.#begin(channel, FRAME_TYPE.amqp);
    const position = writer.descriptor(DESCRIPTOR.disposition).open();
    writer.boolean(isReceiver).uint(first).uint(last).boolean(isSettled).descriptor(DESCRIPTOR.accepted);
    writer.closeList(writer.open(), 0).closeList(position, 5);
    this.#finish(start, 0);
  }

  /** Writes a frame's header, and returns its position. */
  #begin(channel: number, type: number): number {
    this.#wake();
    const start = this.#writer.length;
    this.#writer.u32(0).u32(OFFSET | (type << 16) | channel);
    return start;
  }

  #finish(start: number, payloadSize: number): void {
    this.#writer.setU32(start, this.#writer.length - start + payloadSize);
  }

  #wake(): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    this.#output.onOutput?.();
  }

  #pass(): void {
    if (this.#writer.length > 0) this.#output.write(this.#writer.take());
  }
}

/** Returns a performative or state without the parts that only explain it. */
function shortened<T extends PerformativeDraft | DeliveryState>(value: T): T {
  if ('state' in value && value.state) return { ...value, state: shortened(value.state) };
  if ('outcome' in value && value.outcome) return { ...value, outcome: shortened(value.outcome) };
  if ('annotations' in value) return { ...value, annotations: NO_FIELDS };
  if (!('error' in value) || !value.error) return value;
  const description = value.error.description?.slice(0, SHORT_DESCRIPTION) ?? null;
  return { ...value, error: { ...value.error, description, info: NO_FIELDS } };
}

/** Returns one frame of any size. */
export function encodeAmqpFrame(channel: number, body: PerformativeDraft, payload?: Uint8Array): Buffer {
  const type = isSaslType(body.type) ? FRAME_TYPE.sasl : FRAME_TYPE.amqp;
  const writer = new AmqpWriter().u32(0).u32(OFFSET | (type << 16) | channel);
  PERFORMATIVE_FIELD.write(writer, body as Performative);
  if (payload !== undefined) writer.raw(payload);
  return writer.setU32(0, writer.length).take();
}
