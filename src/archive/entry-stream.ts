/** Turns a stream of bytes into whole entries. What arrives during one write shares the next. */
import { neededBytes, readEntry, type Entry } from '../core/replication/index.ts';

/** The stream is not read while this much waits, unless one entry is larger. */
const WAITING_BYTES_MAX = 8 * 1024 * 1024;

/** Settles when the stream has ended, and no write is in progress. `stop` must end the stream. */
export async function storeEntries(
  stream: AsyncIterable<Buffer>,
  write: (entries: readonly Entry[]) => Promise<void>,
  stop: () => void,
): Promise<void> {
  const assembler = new EntryAssembler();
  const failures: unknown[] = [];
  const writes: { current: Promise<void> | null } = { current: null };
  const writeAll = async (): Promise<void> => {
    while (assembler.hasEntry) await write(assembler.take());
  };
  const startWrites = (): void => {
    if (writes.current !== null || !assembler.hasEntry || failures.length > 0) return;
    writes.current = writeAll()
      .catch((error: unknown) => {
        failures.push(error);
        stop();
      })
      .finally(() => {
        writes.current = null;
        startWrites();
      });
  };
  try {
    for await (const chunk of stream) {
      assembler.add(chunk);
      startWrites();
      if (assembler.size >= WAITING_BYTES_MAX) await writes.current;
    }
  } catch {
    // A server that ends or is cut off breaks its stream, which is no failure of the archive.
  }
  while (writes.current !== null) await writes.current;
  if (failures.length > 0) throw failures[0];
}

class EntryAssembler {
  size = 0;
  #chunks: Buffer[] = [];
  #needed = neededBytes(Buffer.alloc(0));

  /** True if `take` would get further. It may find only the head of an entry. */
  get hasEntry(): boolean {
    return this.size >= this.#needed;
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.size += chunk.length;
  }

  take(): Entry[] {
    const bytes = Buffer.concat(this.#chunks);
    const entries: Entry[] = [];
    for (let at = 0; ;) {
      const reading = readEntry(bytes, at);
      if (reading.kind === 'bad') throw new Error(`a server has sent a damaged entry: ${reading.why}`);
      if (reading.kind === 'short') {
        const rest = bytes.subarray(at);
        [this.#chunks, this.size, this.#needed] = [[rest], rest.length, neededBytes(rest)];
        return entries;
      }
      entries.push(reading.entry);
      at += reading.entry.bytes.length;
    }
  }
}
