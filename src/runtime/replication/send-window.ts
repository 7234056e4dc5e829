/**
 * Flow control for the entries and chunks of one session. The kernel would buffer megabytes, and heartbeats would
 * wait behind them. So only as much is in flight as the follower has just shown that it receives in a moment, and a
 * large body travels in parts. Source: PROTOCOL.md §5.
 */
import type { Clock } from '../../base/index.ts';
import type { BodyFrame, BodyPosition, Frame } from '../../core/pair/index.ts';
import { RateMeter } from './rate-meter.ts';

const KIB = 1024;
/** The window after an idle time. It nearly doubles with each round trip, until the line is full. */
const WINDOW_BYTES_MIN = 32 * KIB;
const PARTS_PER_WINDOW = 4;
/** More than a jumbo frame. Smaller parts would pass a line that drops those, until the window has grown again. */
const PART_BYTES_MIN = 9 * KIB;
/** If a fast line suddenly becomes slow, the follower must still receive a part within `ackTimeout`. */
const PART_BYTES_MAX = 256 * KIB;

/** Limits what waits in the follower's memory for its disk. */
const UNSTORED_BYTES_MAX = 16 * KIB * KIB;

/** `through`: the number of the chunk or of the last entry. `end`: the session's bytes up to its end. */
type Unstored = Readonly<{ type: BodyFrame['type']; through: number; bytes: number; end: number }>;

export type SendWindowDeps = Readonly<{
  clock: Clock;
  send: (frame: Frame) => void;
  /** How long data may wait in the buffers on its way. */
  queueMs: number;
}>;

export class SendWindow {
  readonly #deps: SendWindowDeps;
  readonly #meter: RateMeter;
  /** Both count the bytes of all bodies in this session. */
  #sent = 0;
  #received = 0;
  readonly #unstored: Unstored[] = [];
  #unstoredBytes = 0;
  #roundTripMs = Infinity;
  /** The frame whose round trip is being timed. */
  #timed: Readonly<{ end: number; at: number }> | null = null;
  /** The body that is partly sent. */
  #current: { frame: BodyFrame; key: string; offset: number } | null = null;
  #resumable: BodyPosition | undefined;

  constructor(deps: SendWindowDeps) {
    this.#deps = deps;
    this.#meter = new RateMeter(deps.clock, deps.queueMs);
  }

  /** True if the next body may be sent. */
  get isOpen(): boolean {
    return this.#current === null && this.#unstoredBytes < UNSTORED_BYTES_MAX && this.#hasSpace;
  }

  get size(): number {
    return WINDOW_BYTES_MIN + this.#meter.recentBytes;
  }

  get unstoredBytes(): number {
    return this.#unstoredBytes;
  }

  /** The bytes that the follower has received and not stored. */
  get arrivedBytes(): number {
    const [oldest] = this.#unstored;
    return oldest === undefined ? 0 : oldest.bytes - (oldest.end - this.#received);
  }

  /** The same for the oldest body alone. */
  get arrivedOfOldest(): number {
    return Math.min(this.arrivedBytes, this.#unstored[0]?.bytes ?? 0);
  }

  /** True if the follower has reported some of the oldest body, but not all. */
  get isInTransit(): boolean {
    return this.arrivedBytes > 0 && this.arrivedBytes < (this.#unstored[0]?.bytes ?? 0);
  }

  /** Skips what the follower has kept from an earlier session, if that belongs to the next body. */
  resumeAt(position: BodyPosition | undefined): void {
    this.#resumable = position;
  }

  /** Starts to send a body. `through`: the number with which the follower will report it as stored. */
  send(frame: BodyFrame, through: number, key: () => string): void {
    const { length } = frame.body;
    const kept = this.#resumable;
    this.#resumable = undefined;
    const offset = kept !== undefined && kept.key === key() ? Math.min(kept.offset, length) : 0;
    this.#unstored.push({ type: frame.type, through, bytes: length, end: this.#sent + length - offset });
    this.#unstoredBytes += length;
    if (offset === 0 && length <= this.#partBytes) this.#transmit(frame);
    else {
      this.#current = { frame, key: key(), offset };
      this.#sendParts();
    }
  }

  /** Records that the follower has stored these bodies, and so received them. Returns the same as `acknowledge`. */
  stored(type: BodyFrame['type'], through: number): number {
    let end = 0;
    for (let [one] = this.#unstored; one?.type === type && one.through <= through; [one] = this.#unstored) {
      this.#unstored.shift();
      this.#unstoredBytes -= one.bytes;
      end = one.end;
    }
    return this.acknowledge(end);
  }

  /** Records that the follower has received this many bytes. Returns how many of them are new. */
  acknowledge(bytes: number): number {
    const added = bytes - this.#received;
    if (added <= 0) return 0;
    const { clock, queueMs } = this.#deps;
    this.#received = bytes;
    if (this.#timed !== null && bytes >= this.#timed.end) {
      this.#roundTripMs = Math.min(this.#roundTripMs, clock.now() - this.#timed.at);
      this.#meter.spanMs = 2 * this.#roundTripMs + queueMs;
      this.#timed = null;
    }
    this.#meter.add(added);
    this.#sendParts();
    return added;
  }

  get #hasSpace(): boolean {
    const inFlight = this.#sent - this.#received;
    return inFlight < WINDOW_BYTES_MIN || inFlight < this.size;
  }

  get #partBytes(): number {
    return Math.min(PART_BYTES_MAX, Math.max(PART_BYTES_MIN, Math.floor(this.size / PARTS_PER_WINDOW)));
  }

  #sendParts(): void {
    while (this.#current !== null && this.#hasSpace) {
      const { frame, key, offset } = this.#current;
      const body = frame.body.subarray(offset, offset + this.#partBytes);
      this.#current.offset += body.length;
      const isLast = this.#current.offset === frame.body.length;
      if (isLast) this.#current = null;
      this.#transmit(
        isLast ? { offset, ...frame, body } : { type: 'part', session: frame.session, key, offset, body },
      );
    }
  }

  #transmit(frame: Extract<Frame, { body: Uint8Array }>): void {
    this.#sent += frame.body.length;
    this.#timed ??= { end: this.#sent, at: this.#deps.clock.now() };
    this.#deps.send(frame);
  }
}
