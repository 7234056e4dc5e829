/**
 * Byte streams in memory. What one end writes arrives at the other a millisecond later, and either end can break
 * them.
 */
import type { Clock } from '../../../base/index.ts';
import type { ByteStream, StreamEvents } from '../../../ports/index.ts';

const LATENCY_MS = 1;
/** A slow line delivers this often. */
const SLOW_MS = 50;

export class MemoryStream implements ByteStream {
  readonly transport = 'tcp';
  readonly remote = '192.0.2.7:1883';
  readonly certificateName = null;
  readonly #clock: Clock;
  #events: StreamEvents | null = null;
  #other: MemoryStream = this;
  #written: Buffer[] = [];
  #isMoving = false;
  #isPaused = false;
  /** It ends when everything that was written has arrived. */
  #isEnding = false;
  /** Bytes per millisecond that get through to the other end. */
  speed = Infinity;

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the client's end. `accept` gets the other end. */
  static connect(
    clock: Clock,
    events: StreamEvents,
    accept: (stream: MemoryStream) => StreamEvents,
  ): MemoryStream {
    const [local, remote] = [new MemoryStream(clock), new MemoryStream(clock)];
    local.#other = remote;
    remote.#other = local;
    local.#events = events;
    remote.#events = accept(remote);
    return local;
  }

  /** False once this end has ended the connection, or knows that the other one has. */
  get isOpen(): boolean {
    return this.#events !== null && !this.#isEnding;
  }

  write(bytes: Uint8Array): void {
    if (this.#events === null) throw new Error('written to a stream that is closed');
    if (!this.isOpen) return;
    this.#written.push(Buffer.from(bytes));
    this.#move();
  }

  backlog(): number {
    return this.#written.reduce((sum, { length }) => sum + length, 0);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#other.#move();
  }

  /** It accepts no more data, but data already written still arrives. */
  end(): void {
    this.#isEnding = true;
    this.#move();
  }

  destroy(): void {
    this.#written = [];
    this.end();
  }

  /** The process of this end dies: it gets no more events, and the other end sees that the connection is closed. */
  die(): void {
    this.#events = { data: nothing, drained: nothing, ended: nothing, closed: nothing };
    this.destroy();
  }

  #move(): void {
    if (this.#isMoving) return;
    this.#isMoving = true;
    const ms = this.speed === Infinity ? LATENCY_MS : SLOW_MS;
    this.#clock.after(ms, () => {
      this.#isMoving = false;
      const other = this.#other;
      if (other.#isPaused) return;
      const all = Buffer.concat(this.#written);
      const part = all.subarray(0, Math.min(all.length, this.speed * ms));
      this.#written = part.length < all.length ? [all.subarray(part.length)] : [];
      if (part.length > 0 && !other.#isEnding) other.#events?.data(Buffer.from(part));
      if (this.#written.length > 0) return this.#move();
      if (this.#isEnding) return this.#close();
      if (part.length > 0) this.#events?.drained();
    });
  }

  #close(): void {
    for (const end of [this, this.#other]) {
      const events = end.#events;
      end.#events = null;
      events?.closed();
    }
  }
}

const nothing = (): void => undefined;
