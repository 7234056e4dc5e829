/** Collects the lines of messages in a file, and returns them in the order in which the messages entered their queue. */
import { closeSync, openSync, readSync, writeFileSync } from 'node:fs';
import { assert } from '../../base/index.ts';
import type { OpId } from '../../core/broker/index.ts';

const PIECE_BYTES = 256 * 1024;

export type Line = OpId & Readonly<{ at: number; bytes: number }>;

/** It writes synchronously, because one operation may remove more messages than the memory can hold. */
export class LineFile {
  readonly #file: number;
  #unwritten: string[] = [];
  #writtenBytes = 0;
  #bytes = 0;

  constructor(path: string) {
    this.#file = openSync(path, 'wx+', 0o600);
  }

  add({ seq, index }: OpId, parts: Iterable<string>): Line {
    const at = this.#bytes;
    for (const part of parts) {
      this.#unwritten.push(part);
      this.#bytes += Buffer.byteLength(part);
      if (this.#bytes - this.#writtenBytes >= PIECE_BYTES) this.#flush();
    }
    return { seq, index, at, bytes: this.#bytes - at };
  }

  *read(lines: readonly Line[]): Generator<Buffer> {
    this.#flush();
    let [piece, used] = [Buffer.allocUnsafe(PIECE_BYTES), 0];
    for (const { at, bytes } of lines.toSorted((a, b) => a.seq - b.seq || a.index - b.index))
      for (let done = 0; done < bytes;) {
        const read = readSync(this.#file, piece, used, Math.min(bytes - done, PIECE_BYTES - used), at + done);
        assert(read > 0, 'the file has each line');
        done += read;
        if ((used += read) < PIECE_BYTES) continue;
        yield piece;
        [piece, used] = [Buffer.allocUnsafe(PIECE_BYTES), 0];
      }
    if (used > 0) yield piece.subarray(0, used);
  }

  close(): void {
    closeSync(this.#file);
  }

  #flush(): void {
    writeFileSync(this.#file, this.#unwritten.join(''));
    this.#unwritten = [];
    this.#writtenBytes = this.#bytes;
  }
}
