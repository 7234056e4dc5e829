/**
 * Tracks sockets that have not yet authenticated as the peer. Their data, lifetime and number are limited, so
 * that a stranger can harm only its own connection.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Cancel, Clock } from '../../base/index.ts';

/** An HTTP upgrade and two proofs take less than 2 KiB. The rest allows for long names. */
export const UNAUTHENTICATED_BYTES_MAX = 8 * 1024;
/** Measured from the start of the connection to the proof. Two servers on a slow line need a tenth of it. */
export const HANDSHAKE_TIMEOUT_MS = 3_000;
/**
 * Maximum number of unauthenticated sockets. Above it, the oldest is closed. The peer authenticates within
 * milliseconds, so a flood of idle connections can't keep it out.
 */
const UNAUTHENTICATED_MAX = 64;

export class UnauthenticatedSockets {
  readonly #clock: Clock;
  readonly #onStranger: (socket: Socket, did: string) => void;
  readonly #waiting = new Map<Duplex, Readonly<{ socket: Socket; cancelDeadline: Cancel }>>();

  /** `onStranger` is called for each socket that is cut off because of what it did. */
  constructor(clock: Clock, onStranger: (socket: Socket, did: string) => void) {
    this.#clock = clock;
    this.#onStranger = onStranger;
  }

  /** Adds a new socket and starts its deadline. */
  add(socket: Socket): void {
    if (this.#waiting.size >= UNAUTHENTICATED_MAX) this.#waiting.keys().next().value?.destroy();
    const cancelDeadline = this.#clock.after(HANDSHAKE_TIMEOUT_MS, () =>
      this.reject(socket, `did not authenticate within ${HANDSHAKE_TIMEOUT_MS} ms`),
    );
    this.#waiting.set(socket, { socket, cancelDeadline });
    socket.on('close', () => this.#forget(socket));
  }

  /**
   * Counts all bytes of the socket, including earlier ones. Call it only once `ws` reads the socket; before
   * that, HTTP has limits of its own.
   */
  count(socket: Socket): void {
    // Runs before every other listener, so that none of them reads bytes above the limit.
    socket.prependListener('data', this.#counted);
  }

  /** Removes a socket that has authenticated as the peer. */
  authenticated(stream: Duplex): void {
    this.#forget(stream);
    stream.off('data', this.#counted);
  }

  /** Closes the socket and reports why. Does nothing if it has authenticated or is already closed. */
  reject(stream: Duplex, did: string): void {
    const socket = this.#forget(stream);
    if (socket === null) return;
    this.#onStranger(socket, did);
    socket.destroy();
  }

  /** Closes all unauthenticated sockets without reporting them. */
  clear(): void {
    for (const { socket } of this.#waiting.values()) socket.destroy();
  }

  #forget(stream: Duplex): Socket | null {
    const waiting = this.#waiting.get(stream);
    if (waiting === undefined) return null;
    this.#waiting.delete(stream);
    waiting.cancelDeadline();
    return waiting.socket;
  }

  // A listener gets its socket as `this`, so one function serves all sockets and can be removed again.
  readonly #counted = (() => {
    const reject = (socket: Socket) =>
      this.reject(socket, `sent more than ${UNAUTHENTICATED_BYTES_MAX} bytes without authenticating`);
    return function (this: Socket) {
      if (this.bytesRead > UNAUTHENTICATED_BYTES_MAX) reject(this);
    };
  })();
}
