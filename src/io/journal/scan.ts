/**
 * Scans a segment from its first entry to the end of its entries, and classifies an end that is not clean. It
 * changes nothing.
 * Source: PROTOCOL.md §1 (journal), §2 Tail; entry.ts on `before` and `committed`.
 */
import type { Seq } from '../../core/pair/index.ts';
import {
  ENTRY_HEAD_BYTES,
  positionAfter,
  readEntry,
  sizeOfEntry,
  type Entry,
  type JournalPosition,
} from '../../core/replication/index.ts';

export type SegmentScan = Readonly<{
  /** The position after the last good entry, and its offset in the bytes. */
  position: JournalPosition;
  end: number;
  /** Why there is no entry at `end`. */
  why: string;
  /** True if the only reason may be that the bytes end too early. */
  isShort: boolean;
}>;

/** Reads entries from byte `at` on, which must follow `start`, up to the first invalid one. Calls `found` for each. */
export function scanEntries(
  bytes: Buffer,
  at: number,
  start: JournalPosition,
  found: (entry: Entry) => void,
): SegmentScan {
  let position = start;
  for (let end = at; ;) {
    const reading = readEntry(bytes, end);
    if (reading.kind === 'short') return { position, end, why: 'the entry is incomplete', isShort: true };
    if (reading.kind === 'bad') return { position, end, why: reading.why, isShort: false };
    const next = positionAfter(position, reading.entry);
    if (typeof next === 'string') return { position, end, why: next, isShort: false };
    found(reading.entry);
    position = next;
    end += reading.entry.bytes.length;
  }
}

/**
 * Finds an entry in `bytes` whose `committed` proves that the entry `bad`, which should be at the start of
 * `bytes`, was committed. It is then not a torn tail and must not be cut. Null: no proof. 'unclear': too many
 * places look like an entry to check them all.
 *
 * A message may contain the bytes of an entry. The search therefore skips the content of every complete
 * entry, current or left over from the file's earlier use. Inside an entry that is half overwritten, a match
 * counts only if its seq is possible at that position: entries are dense, and none is shorter than its head.
 * A wrong match only causes a full synchronisation and never loses anything.
 * With `committed` 0, it finds any entry after `bad`. `from`: the first byte at which it may begin.
 */
export function proofOfCommit(
  bytes: Buffer,
  bad: Seq,
  committed: number = bad,
  from = 1,
): Entry | 'unclear' | null {
  let left = bytes.length * CHECKED_PART_MAX;
  for (let found = bytes.indexOf(MAGIC, from + MAGIC_BEHIND); found !== -1;) {
    const begin = found - MAGIC_BEHIND;
    const size = sizeOfEntry(bytes, begin);
    left -= size ?? 0;
    if (left < 0) return 'unclear';
    const reading = size === null ? null : readEntry(bytes, begin);
    if (reading?.kind !== 'entry') {
      found = bytes.indexOf(MAGIC, found + 1);
      continue;
    }
    const { entry } = reading;
    const seqMax = bad + Math.floor(begin / ENTRY_HEAD_BYTES);
    if (entry.seq > bad && entry.seq <= seqMax && entry.committed >= committed) return entry;
    found = bytes.indexOf(MAGIC, begin + entry.bytes.length + MAGIC_BEHIND);
  }
  return null;
}

/**
 * How many times the length of the bytes may be read to check possible entries. Entries nested within each
 * other could otherwise take hours.
 */
const CHECKED_PART_MAX = 8;
const MAGIC_BEHIND = 13;

/** The three letters of an entry's magic that follow the byte of its kind. */
const MAGIC = Buffer.from('JSL', 'latin1');

const ZEROS = Buffer.alloc(64 * 1024);

/** True if all bytes are zero, or if there are none. */
export function isZero(bytes: Buffer): boolean {
  for (let at = 0; at < bytes.length; at += ZEROS.length) {
    const part = bytes.subarray(at, at + ZEROS.length);
    if (!part.equals(ZEROS.subarray(0, part.length))) return false;
  }
  return true;
}
