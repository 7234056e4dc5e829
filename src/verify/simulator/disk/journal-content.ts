/** The contents of a journal on a simulated disk: what was written, what was synced, and what is corrupt. */
import { required, CodedError } from '../../../base/index.ts';
import { type Seq, seq } from '../../../core/pair/index.ts';
import { claimIdIn, type Entry, type JournalPosition } from '../../../core/replication/index.ts';
import { DISK_FAILURES } from './failures.ts';

type SimSegment = { readonly firstSeq: Seq; bytes: number };

/** The contents of a journal. */
export class JournalContent {
  /** The position before the first entry. */
  start: JournalPosition;
  /** In the order in which they were written. */
  entries: Entry[] = [];
  /** The last entry whose sync is complete. */
  syncedSeq: Seq;
  badTailAfter: Seq | null = null;
  #segments: SimSegment[];
  /**
   * Entries from here on are not on the physical disk, although they can be read and were synced again since.
   * Null if there is no such error.
   */
  #lostFrom: Seq | null = null;
  /** Entries with changed bytes. */
  readonly #corrupt = new Set<Seq>();

  constructor(start: JournalPosition) {
    this.start = start;
    this.syncedSeq = start.last.seq;
    this.#segments = [{ firstSeq: seq(start.last.seq + 1), bytes: 0 }];
  }

  get bytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get lastSeq(): Seq {
    return this.entries.at(-1)?.seq ?? this.start.last.seq;
  }

  /** Returns the journal as it is on the physical disk now, without entries that were not synced. */
  image(): JournalContent {
    const copy = new JournalContent(this.start);
    copy.entries = [...this.entries];
    copy.#segments = this.#segments.map((segment) => ({ ...segment }));
    for (const at of this.#corrupt) copy.#corrupt.add(at);
    copy.cut(seq(Math.min(this.syncedSeq, (this.#lostFrom ?? Infinity) - 1)));
    return copy;
  }

  /** Returns the position after entry `at`, which must exist or be the one before the first. */
  positionAt(at: Seq): JournalPosition {
    if (at === this.start.last.seq) return this.start;
    const { epoch, chain } = required(this.entryAt(at), `entry ${at}`);
    const opened = this.entries
      .filter((entry) => entry.kind === 'claim' && entry.seq <= at)
      .map((entry) => ({ epoch: entry.epoch, claimId: claimIdIn(entry), firstSeq: entry.seq }));
    return { last: { epoch, seq: at }, chain, epochs: [...this.start.epochs, ...opened] };
  }

  entryAt(at: Seq): Entry | null {
    return this.entries[at - this.start.last.seq - 1] ?? null;
  }

  write(entry: Entry, segmentSize: number): void {
    const size = entry.bytes.length;
    const current = required(this.#segments.at(-1), 'the last segment');
    if (current.bytes > 0 && current.bytes + size > segmentSize)
      this.#segments.push({ firstSeq: entry.seq, bytes: size });
    else current.bytes += size;
    this.entries.push(entry);
  }

  cut(after: Seq): void {
    this.#segments = this.#segments.filter(({ firstSeq }, index) => index === 0 || firstSeq <= after);
    const current = required(this.#segments.at(-1), 'the last segment');
    for (const entry of this.entries)
      if (entry.seq > after && entry.seq >= current.firstSeq) current.bytes -= entry.bytes.length;
    this.entries = this.entries.filter((entry) => entry.seq <= after);
    this.syncedSeq = after;
    if (this.#lostFrom !== null && this.#lostFrom > after) this.#lostFrom = null;
    for (const at of this.#corrupt) if (at > after) this.#corrupt.delete(at);
  }

  trim(through: Seq, retain: number): void {
    let kept = this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
    while (true) {
      const [first, second] = this.#segments;
      if (first === undefined || second === undefined) return;
      kept -= first.bytes;
      if (second.firstSeq - 1 > through || kept < retain) return;
      this.#dropBefore(second);
    }
  }

  /** Removes the segments up to the last damaged one that ends at or below `through`. */
  trimDamage(through: Seq): void {
    const isDamagedFrom = (first: Seq): boolean => [...this.#corrupt].some((at) => at >= first);
    if (isDamagedFrom(required(this.#segments.at(-1), 'the last segment').firstSeq))
      this.#segments.push({ firstSeq: seq(this.lastSeq + 1), bytes: 0 });
    for (const next of this.#segments.slice(1))
      if (next.firstSeq - 1 <= through && isDamagedFrom(seq(this.start.last.seq + 1))) this.#dropBefore(next);
  }

  #dropBefore(second: SimSegment): void {
    this.start = this.positionAt(seq(second.firstSeq - 1));
    this.entries = this.entries.filter((entry) => entry.seq >= second.firstSeq);
    this.#segments.shift();
  }

  /**
   * Loses some of the data that was not synced: everything from one entry on, which may itself be incomplete.
   */
  loseUnsynced(below: (n: number) => number): void {
    if (this.#lostFrom !== null) return this.cut(seq(this.#lostFrom - 1));
    const unsynced = this.lastSeq - this.syncedSeq;
    if (unsynced <= 0) return;
    const kept = below(unsynced + 1);
    if (kept < unsynced) this.cutBadTail(seq(this.syncedSeq + kept));
    else this.cut(this.lastSeq);
  }

  /** Does what the next start would do with bad bytes after this entry. */
  cutBadTail(after: Seq): void {
    this.cut(after);
    this.badTailAfter = seq(Math.min(after, this.badTailAfter ?? after));
  }

  /** Handles a failed sync. The data that it should have stored is only in memory, but counts as written. */
  losePages(): void {
    if (this.lastSeq > this.syncedSeq) this.#lostFrom ??= seq(this.syncedSeq + 1);
  }

  /**
   * Writes the entries again that a restarted server has found, before it syncs them. Source: REASONS.md E6.
   */
  rewrite(): void {
    this.#lostFrom = null;
  }

  /**
   * Flips a bit of an entry in a segment that is not the last one. Returns the entry; null if there is no
   * such segment.
   */
  corruptEntry(below: (n: number) => number): Seq | null {
    const last = required(this.#segments.at(-1), 'the last segment');
    const old = this.entries.filter((entry) => entry.seq < last.firstSeq);
    const entry = old[below(Math.max(1, old.length))];
    if (entry === undefined) return null;
    this.#corrupt.add(entry.seq);
    return entry.seq;
  }

  /** Returns true if reading the journal would find changed bytes. */
  get isDamaged(): boolean {
    return this.#corrupt.size > 0 && this.entries.some(({ seq: at }) => this.#corrupt.has(at));
  }

  /** Throws the error that a reader of that entry gets. */
  check(at: Seq): void {
    if (this.#corrupt.has(at))
      throw new CodedError('LS_JOURNAL_DAMAGED', `${DISK_FAILURES.damage} in entry ${at}`);
  }
}
