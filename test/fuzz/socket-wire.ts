/** The real connection of a fuzzing client. */
import { connect, type Socket } from 'node:net';
import type { Wire } from './fuzz-client.ts';

export class SocketWire implements Wire {
  readonly #socket: Socket;
  #isOpen = true;
  /** The connection was closed, by either end. */
  readonly closed: Promise<void>;

  /** `heard`: null for a client that reads nothing. */
  constructor(address: Readonly<{ host: string; port: number }>, heard: ((bytes: Buffer) => void) | null) {
    const socket = connect(address);
    this.#socket = socket;
    socket.setNoDelay(true);
    // The server may close the connection in any way, even with a reset.
    socket.on('error', () => undefined);
    socket.once('end', () => (this.#isOpen = false));
    this.closed = new Promise((resolve) =>
      socket.once('close', () => {
        this.#isOpen = false;
        resolve();
      }),
    );
    if (heard === null) socket.pause();
    else socket.on('data', heard);
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  send(bytes: Buffer): void {
    if (this.#isOpen) this.#socket.write(bytes);
  }

  finish(): void {
    this.#isOpen = false;
    this.#socket.end();
  }

  reset(): void {
    this.#isOpen = false;
    this.#socket.resetAndDestroy();
  }

  /** Closes it, whatever is still in progress. */
  abandon(): void {
    this.#socket.destroy();
  }
}
