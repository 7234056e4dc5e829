/**
 * Caches the journal entries that are not yet applied, and the newest entry, so that applying and sending need no
 * disk read. Entries are added in order and dropped oldest first, so there is never a gap. Invariant: a cached
 * entry is identical to the one in the journal. Nothing is kept for long, because memory that survives a few turns
 * is the most expensive for the garbage collector. Older entries are read from the journal.
 */
import { assert } from '../../base/index.ts';
import type { Entry } from '../../core/replication/index.ts';

/** The array is compacted when it has at least this many empty slots. */
const EMPTY_SLOTS_MAX = 64;

export class EntryCache {
  readonly #bytesMax: number;
  readonly #entries: (Entry | null)[] = [];
  /** Index of the oldest cached entry. The slots before it are removed periodically. */
  #head = 0;
  #bytes = 0;

  /** Above `bytesMax`, the oldest entries are dropped even if they are not applied yet. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  push(entry: Entry): void {
    const newest = this.#entries.at(-1);
    assert(
      newest === undefined || entry.seq === (newest?.seq ?? 0) + 1,
      'an entry does not follow the newest one',
      entry.seq,
    );
    this.#entries.push(entry);
    this.#bytes += entry.bytes.length;
    while (this.#bytes > this.#bytesMax && this.#head < this.#entries.length - 1) this.#drop();
  }

  at(seq: number): Entry | null {
    const oldest = this.#entries[this.#head];
    if (oldest === undefined || oldest === null || seq < oldest.seq) return null;
    return this.#entries[this.#head + (seq - oldest.seq)] ?? null;
  }

  /** Drops entries through `seq`, which have been applied. */
  applied(seq: number): void {
    while (this.#head < this.#entries.length - 1 && (this.#entries[this.#head]?.seq ?? 0) <= seq)
      this.#drop();
  }

  clear(): void {
    this.#entries.length = 0;
    this.#head = 0;
    this.#bytes = 0;
  }

  #drop(): void {
    this.#bytes -= this.#entries[this.#head]?.bytes.length ?? 0;
    this.#entries[this.#head] = null;
    this.#head += 1;
    if (this.#head < EMPTY_SLOTS_MAX || this.#head * 2 < this.#entries.length) return;
    this.#entries.splice(0, this.#head);
    this.#head = 0;
  }
}
