/**
 * Reads a segment file piece by piece. Read in one go, it would take 64 MiB of memory until the next garbage
 * collection. A newly started server collects late, and the kernel needs time to free that memory when the
 * process is killed.
 * Source: PROTOCOL.md §1 (journal), §2 Tail.
 */
import type { FileHandle } from 'node:fs/promises';
import type { Entry, JournalPosition } from '../../core/replication/index.ts';
import { readAll, readInto } from './read-file.ts';
import { isUnreadable, JournalCorruptError, storageErrorReason } from './errors.ts';
import { scanEntries } from './scan.ts';
import { readSegmentHeader, type HeaderReading } from './segment-header.ts';

const PIECE_BYTES = 1024 * 1024;

/** The position after the last good entry, its offset in the file, and why no entry follows there. */
export type SegmentEnd = Readonly<{ position: JournalPosition; end: number; why: string }>;

export class SegmentReader {
  readonly #path: string;
  readonly #handle: FileHandle;
  readonly #size: number;
  #piece = Buffer.allocUnsafeSlow(PIECE_BYTES);

  private constructor(path: string, handle: FileHandle, size: number) {
    this.#path = path;
    this.#handle = handle;
    this.#size = size;
  }

  static async of(path: string, handle: FileHandle): Promise<SegmentReader> {
    return new SegmentReader(path, handle, (await handle.stat()).size);
  }

  async header(): Promise<HeaderReading> {
    const bytes = (size: number): Promise<Buffer> =>
      this.#withCorruptionError(0, readAll(this.#handle, 0, Math.min(this.#size, size)));
    const reading = readSegmentHeader(await bytes(PIECE_BYTES));
    return reading.kind === 'short' ? readSegmentHeader(await bytes(reading.size)) : reading;
  }

  /**
   * Reads entries from byte `at` on, which must follow `start`, up to the first invalid one. Calls `found`
   * for each entry, whose bytes are valid until it returns. Calls `checked` with the bytes of several entries
   * and their offset, and waits for it.
   */
  async entries(
    at: number,
    start: JournalPosition,
    found: (entry: Entry) => void,
    checked: (bytes: Buffer, at: number) => Promise<void>,
  ): Promise<SegmentEnd> {
    let position = start;
    for (let end = at; ;) {
      const bytes = await this.#withCorruptionError(end, readInto(this.#handle, end, this.#piece));
      const scan = scanEntries(bytes, 0, position, found);
      if (scan.end > 0) await checked(bytes.subarray(0, scan.end), end);
      position = scan.position;
      end += scan.end;
      if (!scan.isShort || bytes.length < this.#piece.length) return { position, end, why: scan.why };
      // A single entry is longer than the piece.
      if (scan.end === 0) this.#piece = Buffer.allocUnsafeSlow(2 * this.#piece.length);
    }
  }

  /**
   * Returns the bytes from `from` up to the last terminator in the file. If there is none, `isEnded` is
   * false, and the bytes go up to the end of the file.
   */
  async written(from: number, terminator: Buffer): Promise<Readonly<{ bytes: Buffer; isEnded: boolean }>> {
    const found = await this.#last(terminator, from);
    const to = found ?? this.#size;
    const bytes = await this.#withCorruptionError(from, readAll(this.#handle, from, Math.max(0, to - from)));
    return { bytes, isEnded: found !== null };
  }

  async #last(terminator: Buffer, from: number): Promise<number | null> {
    for (let to = this.#size; to > from; to -= PIECE_BYTES) {
      const begin = Math.max(from, to - PIECE_BYTES);
      // A terminator may start in this piece and end in the next one.
      const size = Math.min(this.#size, to + terminator.length - 1) - begin;
      const found = (await this.#withCorruptionError(begin, readAll(this.#handle, begin, size))).lastIndexOf(
        terminator,
      );
      if (found !== -1) return begin + found;
    }
    return null;
  }

  /** A sector that the disk can't read any more is damage, just like a flipped bit. */
  async #withCorruptionError<T>(at: number, reading: Promise<T>): Promise<T> {
    try {
      return await reading;
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      throw new JournalCorruptError(
        this.#path,
        at,
        `the disk can't read its data (${storageErrorReason(error)})`,
      );
    }
  }
}
