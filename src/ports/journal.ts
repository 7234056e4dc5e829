/**
 * The append-only journal of one store. Entries are the bytes defined in `core/replication/entry.ts`. The
 * same bytes are sent to the peer. Source: PROTOCOL.md §1, §2 Tail, §5.
 */
import type { EpochStart, Seq, Stamp } from '../core/pair/index.ts';
import type { CheckStep } from './integrity.ts';

/** A tail that was cut off and kept for operators. */
export type CutTail = Readonly<{ file: string; entries: number; firstSeq: Seq; lastSeq: Seq }>;

/**
 * An append, sync or cut has failed. The state of the tail is unknown, and nothing is ever retried. Source:
 * PROTOCOL.md §2 Ack.
 */
export class JournalError extends Error {
  override name = 'JournalError';
  readonly code: string = 'LS_JOURNAL_FAILED';
}

export type TrimMode = 'everything' | 'damaged';

export interface Journal {
  /** The first entry that is still stored; `last.seq + 1` if there are none. */
  readonly firstSeq: Seq;
  /** The last entry written, durable or not. */
  readonly last: Stamp;
  /** The running checksum after the last entry. */
  readonly lastChain: number;
  readonly epochs: readonly EpochStart[];
  /** The earliest entry after which a start has cut a bad tail, which may have been committed; null if there is none. */
  readonly badTailAfter: Seq | null;
  /** Call this once both journals were compared. Never rejects, because a note that stays only causes a needless report. */
  forgetBadTail(): Promise<void>;
  /**
   * Appends complete entries and syncs them. They must have been sealed or checked, and must follow `last`
   * without a gap. Durable when it resolves. Call this again only after the last call has settled. Rejects
   * with `JournalError`. `mayBlock`: only the caller needs this thread in the meantime, so a short write
   * may block it instead of waking another thread.
   */
  append(entries: Uint8Array, mayBlock?: boolean): Promise<void>;
  /**
   * Returns complete entries from `from` on as bytes: at least one, and about `bytesMax`. Returns null if
   * `from` is not stored.
   */
  read(from: Seq, bytesMax: number): Promise<Buffer | null>;
  /** Returns the size of the entries after `at`, which may be too high by 64 KiB. Reads nothing. */
  bytesAfter(at: Seq): number;
  /**
   * Returns the running checksum after entry `at`; null if that is not stored. It is also known for `firstSeq
   * - 1`.
   */
  chainAt(at: Seq): Promise<number | null>;
  /**
   * Waits for operations in progress. When it resolves, everything up to `last` is durable, including the
   * names of the files.
   */
  quiesce(): Promise<void>;
  /**
   * Moves everything after `after` to a file of its own; null if there is nothing to cut. Durable when it
   * resolves. `note`: a line to keep beside that file.
   */
  cut(after: Seq, note?: string): Promise<CutTail | null>;
  /**
   * Deletes whole segments whose entries are all at or below `through`, except what `journal.retain` keeps.
   * `everything`: deletes that too, because disk space is short. `damaged`: deletes it up to the last
   * segment in which a check has found damage. No more entries go into such a segment.
   */
  trim(through: Seq, how?: TrimMode): Promise<void>;
  /** Reserves disk space for an entry as short as a claim's. Rejects with `JournalError`. */
  reserve(): Promise<void>;
  /** Reads the entries that are stored now from the disk, and verifies them. */
  check(): AsyncIterable<CheckStep>;
  close(): Promise<void>;
}
