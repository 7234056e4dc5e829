/**
 * One segment file: a header, the entries one after the other, a terminator, and then old content of the
 * file. It knows where its entries are, so it can read from any of them, and it checks every byte that it
 * returns.
 * Source: PROTOCOL.md §1 (journal), §5.
 */
import { type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorCode } from '../../base/index.ts';
import { seq, type Seq } from '../../core/pair/index.ts';
import { readEntry, type JournalPosition } from '../../core/replication/index.ts';
import {
  renameDurably,
  createDurable,
  fsyncDirectory,
  platform,
  writeAll,
  writeAllBlocking,
  SHORT_WAIT_MS,
} from '../platform/index.ts';
import { readAll } from './read-file.ts';
import { isUnreadable, JournalCorruptError, storageErrorReason } from './errors.ts';
import {
  DISK_BLOCK_BYTES,
  encodeSegmentHeader,
  newTerminator,
  type SegmentHeader,
} from './segment-header.ts';
import type { PreparedFile } from './segment-pool.ts';

/**
 * Distance between two marks, each of which stores the offset of an entry. A segment of 64 MiB has 1024 of
 * them. To find an entry between two marks, at most this much extra data is read.
 */
const MARK_BYTES = 64 * 1024;

type Mark = Readonly<{ seq: Seq; at: number }>;

export const segmentName = (firstSeq: number): string => `${firstSeq.toString().padStart(20, '0')}.seg`;

export class Segment {
  readonly path: string;
  /** The position before the first entry. */
  readonly start: JournalPosition;
  /** Offset of the first entry in the file. */
  readonly headerBytes: number;
  readonly terminator: Buffer;
  /** Set by a check. */
  isDamaged = false;
  readonly #handle: FileHandle;
  readonly #marks: Mark[] = [];
  #end: number;
  #lastSeq: Seq;
  /** The entry after the last one read, where a sequential reader continues. */
  #cursor: Mark | null = null;
  #isReleased = false;

  /** `handle`: from `openDurable`. */
  constructor(path: string, handle: FileHandle, { start, terminator }: SegmentHeader, headerBytes: number) {
    this.path = path;
    this.start = start;
    this.headerBytes = headerBytes;
    this.#handle = handle;
    this.terminator = terminator;
    this.#end = headerBytes;
    this.#lastSeq = start.last.seq;
  }

  /**
   * Creates an empty segment; the file and its name are durable when it fulfils. `prepared`: the file to use;
   * null for a file that grows with its entries.
   */
  static async create(
    directory: string,
    start: JournalPosition,
    prepared: PreparedFile | null,
  ): Promise<Segment> {
    const path = join(directory, segmentName(start.last.seq + 1));
    const fresh = prepared?.path ?? `${path}.new`;
    const handle = prepared?.handle ?? (await createDurable(fresh));
    const header = { start, terminator: newTerminator() };
    const encoded = encodeSegmentHeader(header);
    try {
      // The header is written before the file gets its name, so that every segment found has a complete header.
      await writeAll(handle, withTerminator(encoded, header.terminator, 0), 0);
      await renameDurably(fresh, path);
    } catch (error) {
      await handle.close();
      // Another program has deleted the prepared file.
      if (prepared !== null && errorCode(error) === 'ENOENT') return Segment.create(directory, start, null);
      throw error;
    }
    return new Segment(path, handle, header, encoded.length);
  }

  get firstSeq(): Seq {
    return seq(this.start.last.seq + 1);
  }

  get lastSeq(): Seq {
    return this.#lastSeq;
  }

  /** Offset at which the next entry will start. */
  get end(): number {
    return this.#end;
  }

  get isEmpty(): boolean {
    return this.#end === this.headerBytes;
  }

  /** Returns the size of the entries after `at`, counted from the nearest mark. */
  bytesAfter(at: Seq): number {
    return at >= this.#lastSeq ? 0 : this.#end - this.#near(seq(at + 1)).at;
  }

  /** Records an entry that is at the end of the file, or will be written there. */
  recordEntry(entry: Readonly<{ seq: Seq; bytes: Uint8Array }>): void {
    const mark = this.#marks.at(-1);
    if (mark === undefined || this.#end - mark.at >= MARK_BYTES)
      this.#marks.push({ seq: entry.seq, at: this.#end });
    this.#end += entry.bytes.length;
    this.#lastSeq = entry.seq;
  }

  /**
   * Writes after the last entry; durable when it fulfils, or already on return if `isBlocking`. Call `recordEntry`
   * for the entries afterwards.
   */
  async write(bytes: Uint8Array, isBlocking: boolean): Promise<void> {
    const parts = withTerminator(bytes, this.terminator, this.#end);
    if (isBlocking) writeAllBlocking(this.#handle, parts, this.#end);
    else await writeAll(this.#handle, parts, this.#end);
  }

  /** Reserves disk space for `bytes` after the last entry. */
  async reserve(bytes: number): Promise<void> {
    const [end, size] = [blocksFor(this.#end + bytes + this.terminator.length), await this.size()];
    if (size < end) await writeAll(this.#handle, [new Uint8Array(end - size)], size);
  }

  /** Writes the terminator after the last entry. Durable when it fulfils. */
  terminate(): Promise<void> {
    return writeAll(this.#handle, withTerminator(NOTHING, this.terminator, this.#end), this.#end);
  }

  /** Makes everything in the file durable, whichever process wrote it. */
  async sync(): Promise<void> {
    await this.#handle.datasync();
  }

  /**
   * Reads complete entries, starting with `from`, which must be in this segment: at least one, and no more
   * once `bytesMax` is reached. `at` is their offset in the file. Null if the segment was released meanwhile.
   * Rejects with `JournalCorruptError`.
   */
  async read(from: Seq, bytesMax: number): Promise<{ bytes: Buffer; at: number } | null> {
    const end = this.#end;
    const near = this.#near(from);
    for (let window = MARK_BYTES + bytesMax; ; window *= 2) {
      const size = Math.min(window, end - near.at);
      const bytes = await this.#bytes(near.at, size);
      if (bytes === null) return null;
      const span = this.#span(bytes, near, from, bytesMax);
      if (span !== null) {
        this.#cursor = span.next;
        return { bytes: bytes.subarray(span.begin, span.end), at: near.at + span.begin };
      }
      if (size === end - near.at || bytes.length < size)
        throw new JournalCorruptError(
          this.path,
          near.at + bytes.length,
          `the file ends before entry ${from} does`,
        );
    }
  }

  /** Reads the file's bytes from `at` on. Null if the segment was released meanwhile. */
  async #bytes(at: number, size: number): Promise<Buffer | null> {
    try {
      const bytes = await readAll(this.#handle, at, size);
      return this.#isReleased ? null : bytes;
    } catch (error) {
      if (this.#isReleased) return null;
      if (!isUnreadable(error)) throw error;
      throw new JournalCorruptError(
        this.path,
        at,
        `the disk can't read its data (${storageErrorReason(error)})`,
      );
    }
  }

  /** Removes everything after entry `after`, which ends at offset `end`. Durable when it fulfils. */
  async truncate(after: Seq, end: number): Promise<void> {
    await this.#handle.truncate(end);
    await this.#handle.sync();
    this.#end = end;
    this.#lastSeq = after;
    this.#cursor = null;
    while ((this.#marks.at(-1)?.at ?? 0) >= end) this.#marks.pop();
    // A torn write may have left zeros with a terminator after them. Without a new terminator, recovery would
    // take the zeros for a clean end.
    await this.terminate();
  }

  /**
   * Releases the file for another segment. When it fulfils, this segment is durably gone. Reads in progress
   * return null.
   */
  async release(): Promise<PreparedFile> {
    this.#isReleased = true;
    const path = `${this.path}.new`;
    await renameDurably(this.path, path, SHORT_WAIT_MS);
    return { path, handle: this.#handle };
  }

  /** Size of the file, including the part after its entries. */
  async size(): Promise<number> {
    return (await this.#handle.stat()).size;
  }

  /** Removes the file; durable when it fulfils. Reads in progress return null. */
  async drop(waitMs?: number): Promise<void> {
    this.#isReleased = true;
    await this.close();
    await platform.remove(this.path, { force: true }, waitMs);
    await fsyncDirectory(dirname(this.path));
  }

  async close(): Promise<void> {
    await this.#handle.close();
  }

  /** The nearest known entry at or before `from`. */
  #near(from: Seq): Mark {
    const first = { seq: this.firstSeq, at: this.headerBytes };
    const mark = this.#marks[lastAtOrBefore(this.#marks, from)] ?? first;
    const cursor = this.#cursor;
    return cursor !== null && cursor.seq <= from && cursor.seq >= mark.seq ? cursor : mark;
  }

  /** Finds the requested entries in `bytes`, which start at `near`. Null if there is not one complete entry. */
  #span(
    bytes: Buffer,
    near: Mark,
    from: Seq,
    bytesMax: number,
  ): { begin: number; end: number; next: Mark } | null {
    let begin: number | null = null;
    let at = 0;
    let next = near.seq;
    while (begin === null || at - begin < bytesMax) {
      const reading = readEntry(bytes, at);
      if (reading.kind === 'short') break;
      if (reading.kind === 'bad') throw new JournalCorruptError(this.path, near.at + at, reading.why);
      if (reading.entry.seq !== next)
        throw new JournalCorruptError(
          this.path,
          near.at + at,
          `entry ${reading.entry.seq} where ${next} was expected`,
        );
      if (next === from) begin = at;
      at += reading.entry.bytes.length;
      next = seq(next + 1);
    }
    return begin === null || at === begin ? null : { begin, end: at, next: { seq: next, at: near.at + at } };
  }
}

const blocksFor = (bytes: number): number => Math.ceil(bytes / DISK_BLOCK_BYTES) * DISK_BLOCK_BYTES;

const NOTHING = new Uint8Array();
const ZEROS = new Uint8Array(DISK_BLOCK_BYTES);

/**
 * Returns `bytes`, which are written at `at`, with everything to write after them, up to the end of the
 * block. If only part of a block is written, the system must first read it from the disk unless it is still
 * in memory.
 */
function withTerminator(bytes: Uint8Array, terminator: Uint8Array, at: number): Uint8Array[] {
  const end = at + bytes.length + terminator.length;
  const rest = blocksFor(end) - end;
  return [bytes, terminator, ZEROS.subarray(0, rest)].filter(({ length }) => length > 0);
}

function lastAtOrBefore(marks: readonly Mark[], wanted: Seq): number {
  let low = 0;
  let high = marks.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const mark = marks[middle];
    if (mark !== undefined && mark.seq <= wanted) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
