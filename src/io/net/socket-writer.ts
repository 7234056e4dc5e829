/**
 * Passes a connection's output to its socket in pieces. TLS would otherwise encrypt a large message all at once, and keep that
 * copy for each slow client. The backlog also shrinks with each piece, so a slow line is not taken for a stalled one.
 */
import type { Socket } from 'node:net';
import { writeDirectly } from './socket-fast-path.ts';

/** The sockets that are behind share `total`, within these limits for each. */
const PIECE = { total: 4 * 1024 * 1024, min: 16 * 1024, max: 512 * 1024 } as const;

let socketsBehind = 0;
const pieceBytes = (): number =>
  Math.min(Math.max(Math.floor(PIECE.total / (socketsBehind + 1)), PIECE.min), PIECE.max);

export class SocketWriter {
  /** Called when a backlog of more than one piece is sent. The socket's `drain` reports shorter ones. */
  onDrained: () => void = () => undefined;
  readonly #socket: Socket;
  /** Null unless the socket is behind. */
  #queue: Uint8Array[] | null = null;
  #queuedBytes = 0;
  #isEnding = false;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  get backlog(): number {
    return this.#queuedBytes + this.#socket.writableLength;
  }

  get isBehind(): boolean {
    return this.#queue !== null;
  }

  write(pieces: readonly Uint8Array[]): void {
    const [socket, [first]] = [this.#socket, pieces];
    if (socket.destroyed || first === undefined) return;
    const written = pieces.length === 1 && this.#queue === null ? writeDirectly(socket, first) : 0;
    if (written === first.length && pieces.length === 1) return;
    const rest = written > 0 ? [first.subarray(written)] : pieces;
    const bytes = rest.reduce((sum, { length }) => sum + length, 0);
    if (this.#queue === null && socket.writableLength + bytes <= pieceBytes()) return this.#pass(rest);
    this.#queuedBytes += bytes;
    if (this.#queue !== null) {
      for (const piece of rest) this.#queue.push(piece);
      return;
    }
    this.#queue = [...rest];
    socketsBehind += 1;
    this.#passNext();
  }

  /** Ends the socket after the last byte. */
  end(): void {
    this.#isEnding = true;
    if (this.#queue === null) this.#socket.end();
  }

  /** Call this when the socket is closed. */
  clear(): void {
    if (this.#queue !== null) socketsBehind -= 1;
    this.#queue = null;
    this.#queuedBytes = 0;
  }

  readonly #passNext = (): void => {
    const queue = this.#queue;
    if (queue === null || this.#socket.destroyed) return;
    if (queue.length === 0) {
      this.clear();
      return this.#isEnding ? this.end() : this.onDrained();
    }
    let left = pieceBytes();
    const count = queue.findIndex(({ length }) => (left -= length) < 0);
    const pieces = queue.splice(0, count < 0 ? queue.length : count);
    const [split] = queue;
    if (split !== undefined) {
      pieces.push(split.subarray(0, split.length + left));
      queue[0] = split.subarray(split.length + left);
    }
    for (const { length } of pieces) this.#queuedBytes -= length;
    this.#pass(pieces, this.#passNext);
  };

  #pass(pieces: readonly Uint8Array[], sent?: () => void): void {
    const socket = this.#socket;
    socket.cork();
    pieces.forEach((piece, n) => socket.write(piece, n === pieces.length - 1 ? sent : undefined));
    socket.uncork();
  }
}
