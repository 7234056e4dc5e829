/** Sends several files in one stream of bytes. Each file has a line with its hash and size, followed by its content. */
import type { Bytes } from '../../../ports/index.ts';
import type { FileContent } from '../ports.ts';

export type SentFile = Readonly<{ hash: string; content: FileContent }>;

/** Throws if a file has become shorter in the meantime. */
export async function* encodeFiles(files: AsyncIterable<SentFile>): Bytes {
  for await (const { hash, content } of files) {
    yield Buffer.from(`${hash} ${content.size}\n`);
    let left = content.size;
    for await (const piece of content.bytes) {
      const part = piece.subarray(0, left);
      left -= part.length;
      if (part.length > 0) yield part;
      if (left === 0) break;
    }
    if (left > 0) throw new Error('a file became shorter while it was being sent');
  }
}

/** Calls `take` for each file, which must read it to the end before it resolves. Rejects if the stream ends early. */
export async function decodeFiles(
  stream: Bytes,
  take: (hash: string, size: number, bytes: Bytes) => Promise<void>,
): Promise<void> {
  const source = new StreamReader(stream);
  try {
    for (let line = await source.line(); line !== null; line = await source.line()) {
      const [, hash, size] = /^([0-9a-f]{64}) (\d+)$/.exec(line) ?? [];
      if (hash === undefined) throw new Error('the files were corrupted in transit');
      await take(hash, Number(size), source.bytes(Number(size)));
    }
  } finally {
    await source.close();
  }
}

const LINE_BYTES_MAX = 100;

class StreamReader {
  readonly #pieces: AsyncIterator<Uint8Array>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(stream: Bytes) {
    this.#pieces = stream[Symbol.asyncIterator]();
  }

  /** Null at the end of the stream. */
  async line(): Promise<string | null> {
    while (!this.#rest.includes(10)) {
      if (this.#rest.length > LINE_BYTES_MAX) throw new Error('the files were corrupted in transit');
      const piece = await this.#next();
      if (piece === null && this.#rest.length === 0) return null;
      if (piece === null) throw new Error('the file transfer was interrupted');
      this.#rest = Buffer.concat([this.#rest, piece]);
    }
    const end = this.#rest.indexOf(10);
    const line = this.#rest.subarray(0, end).toString('latin1');
    this.#rest = this.#rest.subarray(end + 1);
    return line;
  }

  async *bytes(size: number): Bytes {
    let left = size;
    while (left > 0) {
      const piece = this.#rest.length > 0 ? this.#rest : await this.#next();
      if (piece === null) throw new Error('the file transfer was interrupted');
      const part = piece.subarray(0, left);
      this.#rest = piece.subarray(part.length);
      left -= part.length;
      yield part;
    }
  }

  /** Tells the sender that nothing is being read any more. */
  async close(): Promise<void> {
    await this.#pieces.return?.();
  }

  async #next(): Promise<Buffer | null> {
    const next = await this.#pieces.next();
    if (next.done === true) return null;
    const { buffer, byteOffset, byteLength } = next.value;
    return Buffer.from(buffer, byteOffset, byteLength);
  }
}
