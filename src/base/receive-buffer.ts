/**
 * Buffers the bytes from a socket until a decoder has a complete packet or frame. Its chunks are joined once, when it
 * is complete, so a large packet costs one copy. After the first few, small chunks are collected in shared buffers.
 * Otherwise a packet that arrives in single bytes would take a hundred times its length in memory.
 */

const EMPTY = Buffer.alloc(0);

/** Shorter chunks are copied, because a view of one would take as much memory. */
const SMALL_BYTES = 1024;
/** This many small chunks may wait as they are. A server that is behind has a few from each client. */
const LOOSE_MAX = 4;
/** Size of the buffers for small chunks. */
const GATHERED_BYTES = 4096;

export class ReceiveBuffer {
  #bytes: Buffer = EMPTY;
  #at = 0;
  /** Chunks that arrived after `#bytes`. */
  #later: Buffer[] = [];
  #laterBytes = 0;
  /** The buffer at the end of `#later` that takes more small chunks, and its used length. */
  #gathered: Buffer = EMPTY;
  #gatheredBytes = 0;

  /** Contains the next bytes, from `at` on. They are never overwritten, so views of them stay valid. */
  get bytes(): Buffer {
    return this.#bytes;
  }

  get at(): number {
    return this.#at;
  }

  /** Number of bytes that were pushed but not consumed yet. */
  get length(): number {
    return this.#bytes.length - this.#at + this.#laterBytes;
  }

  /** Keeps a view or a copy of `bytes`. */
  push(bytes: Buffer): void {
    if (bytes.length === 0) return;
    if (this.#at === this.#bytes.length && this.#later.length === 0) {
      this.#bytes = bytes;
      this.#at = 0;
      return;
    }
    this.#laterBytes += bytes.length;
    if (this.#gather(bytes)) return;
    this.#later.push(bytes);
    this.#gathered = EMPTY;
  }

  /** Returns true if the next `size` bytes have arrived. They are then all in `bytes`. */
  has(size: number): boolean {
    if (this.#bytes.length - this.#at >= size) return true;
    if (this.length < size) return false;
    this.#join();
    return true;
  }

  /** Releases the next `size` bytes, for which `has` has returned true. */
  consume(size: number): void {
    this.#at += size;
    if (this.#at < this.#bytes.length) return;
    this.#bytes = EMPTY;
    this.#at = 0;
  }

  /** Returns true if `bytes` was added to a buffer for small chunks. */
  #gather(bytes: Buffer): boolean {
    if (bytes.length > this.#gathered.length - this.#gatheredBytes) {
      if (bytes.length >= SMALL_BYTES || this.#later.length < LOOSE_MAX) return false;
      this.#gathered = Buffer.allocUnsafeSlow(GATHERED_BYTES);
      this.#gatheredBytes = 0;
      this.#later.push(EMPTY);
    }
    this.#gathered.set(bytes, this.#gatheredBytes);
    this.#gatheredBytes += bytes.length;
    this.#later[this.#later.length - 1] = this.#gathered.subarray(0, this.#gatheredBytes);
    return true;
  }

  #join(): void {
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#at), ...this.#later]);
    this.#at = 0;
    this.#later = [];
    this.#laterBytes = 0;
    this.#gathered = EMPTY;
  }
}
