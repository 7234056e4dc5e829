/**
 * The journal on segment files. An append is one synchronous write, as if fdatasync followed it. If one
 * fails, the journal is closed permanently. Appends, cuts and `quiesce` run one after the other, and reads run
 * beside them. A single message has no shortcut past that order, because a second way to write would be a risk to the data.
 * Source: PROTOCOL.md §1 (journal), §2 Ack, Claim, Tail, §5.
 */
import { assert, errorCode, InternalError, isBug, Mutex, nullIfMissing, required } from '../../base/index.ts';
import { seq, type EpochStart, type Seq, type Stamp } from '../../core/pair/index.ts';
import {
  epochAt,
  epochsThrough,
  positionAfter,
  readEntry,
  viewEntries,
  type Entry,
  type JournalPosition,
} from '../../core/replication/index.ts';
import type { CutTail, Journal, CheckStep, TrimMode } from '../../ports/index.ts';
import { platform, SHORT_WAIT_MS, UncachedReader } from '../platform/index.ts';
import { removeBadTails } from './bad-tail.ts';
import { saveCutTail } from './cut-tail.ts';
import { JournalCorruptError, journalErrors, JournalStoppedError, storageErrorReason } from './errors.ts';
import { writeHeaderCopy } from './header-copy.ts';
import type { JournalOptions } from './options.ts';
import { checkSegment } from './segment-check.ts';
import { DISK_BLOCK_BYTES, TERMINATOR_BYTES } from './segment-header.ts';
import { Segment } from './segment.ts';
import type { SegmentPool } from './segment-pool.ts';

const COPY_BYTES = 1024 * 1024;
/**
 * The standby writes up to this much on its main thread, because the active server is waiting for it and it has no
 * clients. The active server always writes on another thread: a disk that hangs would otherwise hold up its
 * clients and the heartbeats that keep its lock. Waking that thread and being woken by it takes 0.08 to 0.1 ms, about
 * as long as a fast disk takes for this much.
 */
const BLOCKING_BYTES_MAX = 64 * 1024;
/** Space that is reserved for a claim's first entry, which needs less than a tenth of it. */
const RESERVED_BYTES = 4096;
/** Below this size, ending a segment early is not worth a new file. */
const ENDED_BYTES_MIN = 1024 * 1024;
/**
 * How full a segment file must be for another segment to reuse it. A file that grew with its entries ends
 * before the first one that did not fit.
 */
const FULL_PART_MIN = 0.75;

export type FileJournalDeps = Readonly<{
  directory: string;
  /** Where cut tails are kept. */
  cutDirectory: string;
  options: JournalOptions;
  pool: SegmentPool;
}>;

export class FileJournal implements Journal {
  badTailAfter: Seq | null = null;
  readonly #deps: FileJournalDeps;
  /** Oldest first, and never empty. Entries are appended to the last one. */
  #segments: Segment[];
  #position: JournalPosition;
  #stopped: Error | null = null;
  /** For the operations that change files. */
  readonly #mutex = new Mutex();
  /** The removal of trimmed files. It runs beside the other operations, so that appends don't wait for it. */
  #dropping: Promise<void> = Promise.resolve();
  /** Trimmed segments whose files stay until the next trim, because another program has the first one open. */
  readonly #inUse: Segment[] = [];
  #cuts = 0;
  /** What the copy of a header was last written for. */
  #copied: Readonly<{ segment: Segment; epochs: number }> | null = null;

  /** `segments` must end at `position` and be durable. */
  constructor(deps: FileJournalDeps, segments: readonly Segment[], position: JournalPosition) {
    this.#deps = deps;
    this.#segments = [...segments];
    this.#position = position;
    this.#prepareSpare();
  }

  get firstSeq(): Seq {
    return required(this.#segments[0], 'the first segment').firstSeq;
  }

  get last(): Stamp {
    return this.#position.last;
  }

  get lastChain(): number {
    return this.#position.chain;
  }

  get epochs(): readonly EpochStart[] {
    return this.#position.epochs;
  }

  append(bytes: Uint8Array, mayBlock = false): Promise<void> {
    return this.#serialised('writing to', async () => {
      const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      const entries = viewEntries(buffer);
      assert(entries !== null, 'bytes that are not complete entries');
      checkOrder(this.#position, entries);
      for (let done = 0; done < entries.length;) {
        const segment = await this.#segmentFor(required(entries[done], 'the next entry').bytes.length);
        done += await this.#appendTo(segment, entries.slice(done), mayBlock);
      }
      this.#prepareSpare();
    });
  }

  async read(from: Seq, bytesMax: number): Promise<Buffer | null> {
    if (this.#stopped !== null) throw this.#stopped;
    const segment = this.#segmentWith(from);
    const found = segment === null ? null : await segment.read(from, bytesMax);
    return found === null ? null : found.bytes;
  }

  async forgetBadTail(): Promise<void> {
    this.badTailAfter = null;
    await removeBadTails(this.#deps.directory).catch(() => undefined);
  }

  async *check(): AsyncGenerator<CheckStep> {
    const reader = new UncachedReader();
    for (const segment of this.#segments)
      for (let cuts = -1; cuts !== this.#cuts;) {
        const before = (cuts = this.#cuts);
        await this.quiesce();
        yield* checkSegment(segment, reader, () => before === this.#cuts && this.#segments.includes(segment));
      }
  }

  bytesAfter(at: Seq): number {
    return this.#segments.reduce((sum, segment) => sum + segment.bytesAfter(at), 0);
  }

  async chainAt(at: Seq): Promise<number | null> {
    if (this.#stopped !== null) throw this.#stopped;
    if (at === this.#position.last.seq) return this.#position.chain;
    const begun = this.#segments.find((segment) => segment.start.last.seq === at);
    if (begun !== undefined) return begun.start.chain;
    const bytes = await this.read(at, 0);
    if (bytes === null) return null;
    const reading = readEntry(bytes, 0);
    assert(reading.kind === 'entry', 'entries read from a segment are already checked');
    return reading.entry.chain;
  }

  /**
   * Waits for the operation in progress. Everything else is durable already: each operation syncs its own
   * writes, and opening the journal synced what it found.
   */
  quiesce(): Promise<void> {
    return this.#serialised('syncing', () => Promise.resolve());
  }

  reserve(): Promise<void> {
    return this.#serialised('writing to', async () => {
      const segment = await this.#segmentFor(RESERVED_BYTES);
      await segment.reserve(RESERVED_BYTES);
    });
  }

  cut(after: Seq, note?: string): Promise<CutTail | null> {
    return this.#serialised('cutting', async () => {
      const { last } = this.#position;
      if (after >= last.seq) return null;
      assert(after + 1 >= this.firstSeq, `a cut after ${after} below the journal's start ${this.firstSeq}`);
      const start = await this.#positionAt(after);
      const firstSeq = seq(after + 1);
      const file = await saveCutTail(this.#deps.cutDirectory, start, {
        epoch: epochAt(this.#position.epochs, firstSeq),
        lastSeq: last.seq,
        parts: this.#bytesFrom(firstSeq),
        note,
      });
      this.#cuts += 1;
      await this.#cutFiles(after);
      this.#position = start;
      return { file, entries: last.seq - after, firstSeq, lastSeq: last.seq };
    });
  }

  async trim(through: Seq, how?: TrimMode): Promise<void> {
    if (this.#stopped !== null) throw this.#stopped;
    if (how !== undefined) await this.#endSegment(through, how);
    const retain = how === 'everything' ? 0 : this.#deps.options.retain;
    const old = this.#segments.slice(0, -1).filter(({ lastSeq }) => lastSeq <= through);
    const damaged = how === 'damaged' ? old.findLastIndex(({ isDamaged }) => isDamaged) + 1 : 0;
    let kept = this.#segments.reduce((sum, segment) => sum + segment.end, 0);
    const dropped: Segment[] = [];
    for (const segment of old) {
      kept -= segment.end;
      if (kept < retain && dropped.length >= damaged) break;
      dropped.push(segment);
    }
    this.#segments = this.#segments.slice(dropped.length);
    const before = this.#dropping;
    const drop = async (): Promise<void> => {
      try {
        if (how === 'everything') await this.#deps.pool.clear();
        // The oldest segment goes first, and each removal is durable before the next, so that a crash in
        // between leaves no gap. After an error, no further segment is removed.
        await before;
        for (const segment of [...this.#inUse]) {
          await segment.drop(0);
          this.#inUse.shift();
        }
        for (let segment = dropped[0]; segment !== undefined; segment = dropped[0]) {
          await this.#recycleOrRemove(segment, how === 'everything');
          dropped.shift();
        }
        await this.#copyHeader(through);
      } catch (error) {
        if (!platform.isInUse(error)) throw error;
        this.#inUse.push(...dropped);
      } finally {
        for (const segment of dropped) await segment.close();
      }
    };
    this.#dropping = drop();
    return this.#dropping;
  }

  /** The journal doesn't depend on the copy, so a full disk or a file in use only leaves the previous one. */
  async #copyHeader(through: Seq): Promise<void> {
    const segment = this.#segments.findLast(({ start }) => start.last.seq <= through);
    const epochs = epochsThrough(this.epochs, through);
    if (segment === undefined || (this.#copied?.segment === segment && this.#copied.epochs === epochs.length))
      return;
    this.#copied = { segment, epochs: epochs.length };
    const { start, terminator } = segment;
    await writeHeaderCopy(this.#deps.directory, { start: { ...start, epochs }, terminator }).catch(
      () => undefined,
    );
  }

  /** Ends the current segment early if it is to be removed, because only whole segments are. */
  #endSegment(through: Seq, how: TrimMode): Promise<void> {
    return this.#serialised('writing to', async () => {
      const current = this.#current();
      const isDue =
        how === 'damaged'
          ? current.isDamaged
          : !current.isEmpty && current.lastSeq <= through && (await current.size()) >= ENDED_BYTES_MIN;
      if (!isDue) return;
      // An empty segment has the same name as the next one, whose file replaces it.
      if (current.isEmpty) await current.close();
      const next = await Segment.create(this.#deps.directory, this.#position, null);
      this.#segments = [...this.#segments.filter((one) => one !== current || !one.isEmpty), next];
    });
  }

  /**
   * Removes a segment or reuses its file. A nearly full file is as good as one filled with zeros, because its
   * blocks are already written.
   */
  async #recycleOrRemove(segment: Segment, mustFreeSpace: boolean): Promise<void> {
    const { options, pool } = this.#deps;
    const part = (await segment.size()) / options.segmentSize;
    const isReusable = !mustFreeSpace && !segment.isDamaged && part > FULL_PART_MIN && part <= 1;
    // Another program may have deleted the file.
    const file = isReusable && pool.hasCapacity ? await segment.release().catch(nullIfMissing) : null;
    if (file === null) await segment.drop(SHORT_WAIT_MS);
    else pool.add(file);
  }

  async close(): Promise<void> {
    if (errorCode(this.#stopped) === 'LS_JOURNAL_CLOSED') return;
    const { directory, pool } = this.#deps;
    this.#stopped = new JournalStoppedError('LS_JOURNAL_CLOSED', journalErrors.LS_JOURNAL_CLOSED(directory));
    await this.#mutex.idle();
    await this.#dropping.catch(() => undefined);
    await pool.close();
    for (const segment of this.#segments) await segment.close();
  }

  // Appending ---------------------------------------------------------------------------------------------------------

  /**
   * Returns the segment for the next entry: the last one, or a new one if that is full. An entry that is too
   * large for any segment gets one to itself.
   */
  async #segmentFor(size: number): Promise<Segment> {
    const current = this.#current();
    const { directory, pool } = this.#deps;
    if (current.isEmpty || current.end + size <= this.#entriesEnd) return current;
    const next = await Segment.create(directory, this.#position, pool.take());
    this.#segments = [...this.#segments, next];
    return next;
  }

  /**
   * Writes as many of the entries as fit into the segment, at least one, and returns their number. Durable
   * when it fulfils.
   */
  async #appendTo(segment: Segment, entries: readonly Entry[], mayBlock: boolean): Promise<number> {
    const [first, ...rest] = entries;
    let size = required(first, 'an entry').bytes.length;
    let count = 1;
    for (const { bytes } of rest) {
      if (segment.end + size + bytes.length > this.#entriesEnd) break;
      size += bytes.length;
      count += 1;
    }
    const taken = entries.slice(0, count);
    await segment.write(runOf(taken, size), mayBlock && size <= BLOCKING_BYTES_MAX);
    for (const entry of taken) {
      segment.recordEntry(entry);
      this.#position = followed(this.#position, entry);
    }
    return count;
  }

  /**
   * Starts to prepare the next file once the current segment is half full. That is early enough for a busy
   * journal, and an idle one keeps only one file.
   */
  #prepareSpare(): void {
    const { options, pool } = this.#deps;
    const need = (): number => (2 * this.#current().end) / options.segmentSize - 1;
    if (need() >= 0) pool.prepare(need);
  }

  // Cutting -----------------------------------------------------------------------------------------------------------

  async #positionAt(at: Seq): Promise<JournalPosition> {
    const { epochs } = this.#position;
    return {
      last: { epoch: epochAt(epochs, at), seq: at },
      chain: required(await this.chainAt(at), `the checksum after entry ${at}`),
      epochs: epochsThrough(epochs, at),
    };
  }

  async *#bytesFrom(from: Seq): AsyncGenerator<Buffer> {
    for (let next = from; next <= this.#position.last.seq;) {
      const bytes = required(await this.read(next, COPY_BYTES), `entry ${next}`);
      yield bytes;
      next = seq(next + required(viewEntries(bytes), 'whole entries').length);
    }
  }

  /**
   * Cuts the newest segment first and makes each step durable, so that a crash in between leaves a longer
   * prefix of the journal and no gap.
   */
  async #cutFiles(after: Seq): Promise<void> {
    while (this.#segments.length > 1 && this.#current().start.last.seq >= after) {
      const current = this.#current();
      this.#segments = this.#segments.slice(0, -1);
      await current.drop();
    }
    const current = this.#current();
    const rest = after < current.lastSeq ? await current.read(seq(after + 1), 0) : null;
    if (rest !== null) await current.truncate(after, rest.at);
  }

  // -------------------------------------------------------------------------------------------------------------------

  /** Where the entries of a segment must end, except for one that is too large for any segment. */
  get #entriesEnd(): number {
    const { segmentSize } = this.#deps.options;
    return segmentSize - (segmentSize % DISK_BLOCK_BYTES) - TERMINATOR_BYTES;
  }

  #current(): Segment {
    return required(this.#segments.at(-1), 'the last segment');
  }

  #segmentWith(at: Seq): Segment | null {
    return this.#segments.find((segment) => segment.firstSeq <= at && at <= segment.lastSeq) ?? null;
  }

  /** Runs one operation after the other. After an error, the journal is stopped and no further one runs. */
  #serialised<T>(what: string, operation: () => Promise<T>): Promise<T> {
    return this.#mutex.run(async () => {
      if (this.#stopped !== null) throw this.#stopped;
      try {
        return await operation();
      } catch (error) {
        // A cut reads all of its tail before it changes anything.
        if (error instanceof InternalError || error instanceof JournalCorruptError) throw error;
        if (error instanceof Error && isBug(error)) throw (this.#stopped = error);
        const text = journalErrors.LS_JOURNAL_FAILED(what, this.#deps.directory, storageErrorReason(error));
        this.#stopped ??= new JournalStoppedError('LS_JOURNAL_FAILED', text);
        throw this.#stopped;
      }
    });
  }
}

/** The bytes of all entries as one view. They are adjacent in the memory that was appended, so nothing is copied. */
function runOf(entries: readonly Entry[], size: number): Uint8Array {
  const first = required(entries[0], 'an entry').bytes;
  return new Uint8Array(first.buffer, first.byteOffset, size);
}

/** Checks the order before anything is written: an entry that doesn't follow is a bug of ours. */
function checkOrder(position: JournalPosition, entries: readonly Entry[]): void {
  let at = position;
  for (const entry of entries) at = followed(at, entry);
}

function followed(position: JournalPosition, entry: Entry): JournalPosition {
  const next = positionAfter(position, entry);
  assert(typeof next !== 'string', typeof next === 'string' ? next : '');
  return next;
}
