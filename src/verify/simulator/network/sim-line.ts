/**
 * One direction of a connection between the servers: a wire with a bandwidth, and the buffers of both kernels.
 * Messages leave in segments, at the rate of the line. Without a limit, they go straight onto the wire.
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import { SimWire } from './sim-wire.ts';

/** A segment is what the line carries in this time, but at least one packet. */
const SEGMENT_MS = 20;
const PACKET_BYTES = 1_460;

/** The size of a send or receive buffer. It grows with the rate, as on Linux behind a router with a long queue. */
const bufferBytes = (bytesPerSecond: number): number =>
  Math.min(Math.max(2 * bytesPerSecond, 64 * 1024), 4 * 1024 * 1024);

export type LineDeps<Message> = Readonly<{
  clock: Clock;
  latencyMs: () => number;
  /** The present limits of the path; Infinity for none. */
  path: Readonly<{ bytesPerSecond: number; messageBytesMax: number }>;
  isCut: () => boolean;
  isSenderFrozen: () => boolean;
  isReceiverFrozen: () => boolean;
  bytesOf: (message: Message) => number;
  /** A segment of the message has arrived. `isComplete`: it was the last one. */
  arrived: (message: Message, isComplete: boolean) => void;
}>;

type Segment<Message> = Readonly<{ message: Message; bytes: number; isLast: boolean }>;

export class SimLine<Message> {
  readonly #deps: LineDeps<Message>;
  /** Segments on their way, and in the buffer of a frozen receiver. */
  readonly #wire: SimWire<Segment<Message>>;
  #unsent: { readonly message: Message; bytes: number }[] = [];
  #unsentBytes = 0;
  /** How many of the unsent bytes the kernel has taken. They leave without the sender's process. */
  #bufferedBytes = 0;
  #cancelSegment: Cancel | null = null;

  constructor(deps: LineDeps<Message>) {
    this.#deps = deps;
    this.#wire = new SimWire({
      clock: deps.clock,
      latencyMs: deps.latencyMs,
      isBlocked: () => deps.isCut() || deps.isReceiverFrozen(),
      arrived: ({ message, isLast }) => deps.arrived(message, isLast),
      bytesOf: ({ bytes }) => bytes,
    });
  }

  /** Bytes that the kernel has not taken. A line without a limit has no buffers, so all bytes count until they arrive. */
  get backlog(): number {
    return this.#deps.path.bytesPerSecond === Infinity
      ? this.#unsentBytes + this.#wire.bytes
      : this.#unsentBytes - this.#bufferedBytes;
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  get isEmpty(): boolean {
    return !this.hasUnsent && this.#wire.messages === 0;
  }

  put(message: Message): void {
    const { path, bytesOf } = this.#deps;
    const bytes = bytesOf(message);
    if (!this.hasUnsent && path.bytesPerSecond === Infinity && bytes <= path.messageBytesMax)
      return this.#wire.put({ message, bytes, isLast: true });
    this.#unsent.push({ message, bytes });
    this.#unsentBytes += bytes;
    this.#transmit();
  }

  /** Called when the path has changed, or a process has woken up. */
  resume(): void {
    this.#wire.resume();
    this.#stopSegment();
    this.#transmit();
  }

  /**
   * The sender closes its socket. Messages that are wholly in the send buffer still leave. If all have left,
   * `kept` decides how many of the segments on the wire arrive.
   */
  close(kept: (segments: number) => number): void {
    if (!this.hasUnsent) return this.#wire.cutTo(kept(this.#wire.messages));
    while (this.#unsentBytes > this.#bufferedBytes) this.#unsentBytes -= this.#unsent.pop()?.bytes ?? 0;
    this.#bufferedBytes = this.#unsentBytes;
    if (this.#unsentBytes === 0) this.#stopSegment();
  }

  /** Loses everything that has not arrived. */
  clear(): void {
    this.#stopSegment();
    this.#unsent = [];
    this.#unsentBytes = this.#bufferedBytes = 0;
    this.#wire.cutTo(0);
  }

  #stopSegment(): void {
    this.#cancelSegment?.();
    this.#cancelSegment = null;
  }

  #transmit(): void {
    const { clock, path, isCut, isSenderFrozen, isReceiverFrozen } = this.#deps;
    const buffer = bufferBytes(path.bytesPerSecond);
    if (!isSenderFrozen())
      this.#bufferedBytes = Math.max(this.#bufferedBytes, Math.min(this.#unsentBytes, Math.floor(buffer)));
    const [first] = this.#unsent;
    if (first === undefined || this.#cancelSegment !== null || this.#bufferedBytes === 0) return;
    if (isCut() || first.bytes > path.messageBytesMax) return;
    if (isReceiverFrozen() && this.#wire.bytes >= buffer) return;
    const bytesMax = Math.max(PACKET_BYTES, Math.floor((path.bytesPerSecond * SEGMENT_MS) / 1000));
    const bytes = Math.min(first.bytes, this.#bufferedBytes, bytesMax);
    this.#cancelSegment = clock.after((1000 * bytes) / path.bytesPerSecond, () => {
      this.#cancelSegment = null;
      first.bytes -= bytes;
      this.#unsentBytes -= bytes;
      this.#bufferedBytes -= bytes;
      if (first.bytes === 0) this.#unsent.shift();
      this.#wire.put({ message: first.message, bytes, isLast: first.bytes === 0 });
      this.#transmit();
    });
  }
}
