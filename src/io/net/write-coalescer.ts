/**
 * Coalesces all writes within one turn of the event loop, so that many small acknowledgements
 * cost one system call or one WebSocket frame.
 */

/** Up to this size, pieces are copied together. A longer piece is cheaper to pass on as it is. */
const COPY_BYTES_MAX = 16 * 1024;

/** The outputs that have bytes to send in this turn. One callback flushes them all. */
const due: WriteCoalescer[] = [];

function flushDue(): void {
  for (const coalescer of due.splice(0)) coalescer.flush();
}

export class WriteCoalescer {
  readonly #send: (pieces: readonly Uint8Array[]) => void;
  #queued: Uint8Array[] | null = null;
  #bytes = 0;

  /** `send` gets the pieces of one turn, in order. */
  constructor(send: (pieces: readonly Uint8Array[]) => void) {
    this.#send = send;
  }

  /** Bytes that are sent at the end of the turn. */
  get bytes(): number {
    return this.#bytes;
  }

  write(bytes: Uint8Array): void {
    this.#bytes += bytes.length;
    if (this.#queued !== null) return void this.#queued.push(bytes);
    this.#queued = [bytes];
    if (due.push(this) === 1) process.nextTick(flushDue);
  }

  flush(): void {
    const queued = this.#queued;
    if (queued === null) return;
    this.clear();
    if (queued.length === 1) return this.#send(queued);
    const pieces: Uint8Array[] = [];
    let small: Uint8Array[] = [];
    const together = (): void => {
      const [only] = small;
      if (only !== undefined) pieces.push(small.length === 1 ? only : Buffer.concat(small));
      small = [];
    };
    for (const piece of queued) {
      if (piece.length <= COPY_BYTES_MAX) {
        small.push(piece);
        continue;
      }
      together();
      pieces.push(piece);
    }
    together();
    this.#send(pieces);
  }

  clear(): void {
    this.#queued = null;
    this.#bytes = 0;
  }
}
