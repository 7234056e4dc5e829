/** A client's connection, which can be slow in each direction. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { frameReader, type Framing } from './frames.ts';

const SLOW_READ_BYTES_PER_MS = 500;
const SLOW_UPLOAD = { bytes: 64_000, everyMs: 20 };
const HEARTBEAT_MS = 3_000;

export type LineOptions = Readonly<{
  port: number;
  localAddress: string;
  tls: SecureContext | null;
  readsSlowly: () => boolean;
  writesSlowly: () => boolean;
}>;

export class Line {
  /** Resolves with the reason. */
  readonly closed: Promise<string>;
  readonly #options: LineOptions;
  readonly #socket: Socket;
  readonly #unsent: Uint8Array[] = [];
  #why: string | null = null;

  constructor(options: LineOptions) {
    const { port, localAddress, tls } = options;
    const address = { host: '127.0.0.1', port, localAddress };
    this.#options = options;
    this.#socket = tls === null ? connect(address) : connectTls({ ...address, secureContext: tls });
    this.#socket.setNoDelay().on('error', ({ message }) => this.close(message));
    this.closed = new Promise((resolve) =>
      this.#socket.once('close', () => resolve(this.#why ?? 'the server closed the connection')),
    );
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  read(framing: Framing): void {
    const take = frameReader(framing);
    this.#socket.on('data', (bytes: Buffer) => {
      take(bytes);
      if (!this.#options.readsSlowly()) return;
      this.#socket.pause();
      setTimeout(() => this.#socket.resume(), bytes.length / SLOW_READ_BYTES_PER_MS);
    });
  }

  /** Does not copy the parts. */
  write(...parts: Uint8Array[]): void {
    if (this.#unsent.length === 0) process.nextTick(() => this.#flush());
    this.#unsent.push(...parts);
  }

  keepAlive(beat: () => void): void {
    const timer = setInterval(beat, HEARTBEAT_MS);
    void this.closed.then(() => clearInterval(timer));
  }

  close(why: string): void {
    this.#why ??= why;
    this.#socket.destroy();
  }

  #flush(): void {
    if (!this.isOpen) return;
    let allowed = this.#options.writesSlowly() ? SLOW_UPLOAD.bytes : Infinity;
    this.#socket.cork();
    for (const part of this.#unsent.splice(0)) {
      if (allowed > 0) this.#socket.write(part.length > allowed ? part.subarray(0, allowed) : part);
      if (part.length > allowed) this.#unsent.push(part.subarray(allowed));
      allowed = Math.max(0, allowed - part.length);
    }
    this.#socket.uncork();
    if (this.#unsent.length > 0) setTimeout(() => this.#flush(), SLOW_UPLOAD.everyMs);
  }
}
