/**
 * Both ends of a stream in memory. The server's end implements its port. The client's end can send, close,
 * and stop reading. Nothing arrives automatically: `deliver` passes the events to the server, as a network
 * would do later. Exceptions in the server reach the caller.
 */
import type { ByteStream, ListenerEvents, StreamEvents } from '../../src/ports/index.ts';
import type { Wire } from './fuzz-client.ts';

export class MemoryWire implements ByteStream, Wire {
  readonly transport = 'tcp';
  readonly remote = '192.0.2.1:4711';
  readonly certificateName = null;
  readonly #events: StreamEvents;
  readonly #unsent: Buffer[] = [];
  readonly #unread: Uint8Array[] = [];
  #isFinished = false;
  #isPaused = false;
  #isCloseReported = false;
  #backlog = 0;
  isOpen = true;
  /** The client reads nothing. */
  isDeaf = false;

  constructor(events: ListenerEvents) {
    this.#events = events.connected(this);
  }

  /** The server knows that the connection has ended. */
  get isGone(): boolean {
    return this.#isCloseReported;
  }

  send(bytes: Buffer): void {
    if (this.isOpen && !this.#isFinished) this.#unsent.push(bytes);
  }

  finish(): void {
    this.#isFinished = true;
  }

  reset(): void {
    this.#unsent.length = 0;
    this.isOpen = false;
  }

  /** Returns what the server has written since the last call. */
  takeReceived(): readonly Uint8Array[] {
    return this.#unread.splice(0);
  }

  /** The network accepts this much data for a client that does not read. */
  readBytes(bytes: number): void {
    const before = this.#backlog;
    this.#backlog = Math.max(0, before - bytes);
    if (this.isOpen && before > 0 && this.#backlog === 0) this.#events.drained();
  }

  /** Passes the sent data to the server. Returns false if there was none. */
  deliver(): boolean {
    if (this.#isCloseReported) return false;
    let isNews = false;
    while (this.isOpen && !this.#isPaused) {
      const next = this.#unsent.shift();
      if (next === undefined) break;
      isNews = true;
      this.#events.data(Buffer.from(next));
    }
    if (this.#isFinished && !this.#isPaused && this.#unsent.length === 0) this.isOpen = false;
    if (this.isOpen) return isNews;
    this.#isCloseReported = true;
    this.#events.closed();
    return true;
  }

  write(bytes: Uint8Array): void {
    if (this.#isCloseReported) throw new Error('the server writes to a stream that it knows to be closed');
    if (!this.isOpen) return;
    this.#unread.push(Uint8Array.from(bytes));
    if (this.isDeaf) this.#backlog += bytes.length;
  }

  backlog(): number {
    return this.#backlog;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
  }

  end(): void {
    this.isOpen = false;
  }

  destroy(): void {
    this.isOpen = false;
  }
}
