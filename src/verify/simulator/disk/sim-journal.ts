/**
 * The journal on a simulated disk. It implements the same port as the real one, with the same rules for order
 * and, as far as trimming needs them, the same segments. The bytes are those of `core/replication/entry.ts`.
 * Source: PROTOCOL.md §1 (journal), §2 Ack, Tail, §5.
 */
import { assert, InternalError } from '../../../base/index.ts';
import { seq, type EpochStart, type Seq, type Stamp } from '../../../core/pair/index.ts';
import {
  epochAt,
  positionAfter,
  readEntries,
  type Entry,
  type JournalPosition,
} from '../../../core/replication/index.ts';
import {
  JournalError,
  type CutTail,
  type Journal,
  type CheckStep,
  type TrimMode,
} from '../../../ports/index.ts';
import { DISK_FAILURES } from './failures.ts';
import type { JournalContent } from './journal-content.ts';
import { type SimDisk } from './sim-disk.ts';

export class SimJournal implements Journal {
  readonly #disk: SimDisk;
  readonly #content: JournalContent;
  readonly #run: number;
  #position: JournalPosition;
  #stopped: JournalError | null = null;
  #queue: Promise<unknown> = Promise.resolve();

  /** Existing entries count as durable, because opening writes and syncs them again. */
  constructor(disk: SimDisk, content: JournalContent) {
    this.#disk = disk;
    this.#content = content;
    this.#run = disk.run;
    this.#position = content.positionAt(content.lastSeq);
    content.rewrite();
    content.syncedSeq = content.lastSeq;
  }

  get firstSeq(): Seq {
    return seq(this.#content.start.last.seq + 1);
  }

  get badTailAfter(): Seq | null {
    return this.#content.badTailAfter;
  }

  async forgetBadTail(): Promise<void> {
    this.#content.badTailAfter = null;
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

  append(bytes: Uint8Array): Promise<void> {
    return this.#serialised(async () => {
      // Copies the data, because the contents of a disk don't change with the memory of its writer.
      const entries = readEntries(Buffer.from(bytes));
      assert(entries !== null, 'bytes that are not complete entries');
      let position = this.#position;
      for (const entry of entries) position = followed(position, entry);
      const { segmentSize } = this.#disk.deps.journal;
      await this.#disk.write(this.#run).catch((failure: unknown) => {
        for (const entry of entries.slice(0, this.#disk.below(entries.length)))
          this.#content.write(entry, segmentSize);
        throw failure;
      });
      for (const entry of entries) this.#content.write(entry, segmentSize);
      this.#position = position;
      await this.#disk.commit(this.#run, () => {
        this.#content.syncedSeq = position.last.seq;
      });
    });
  }

  async read(from: Seq, bytesMax: number): Promise<Buffer | null> {
    if (this.#stopped !== null) throw this.#stopped;
    await this.#disk.delay(this.#run);
    const taken: Buffer[] = [];
    let size = 0;
    for (let at = from; taken.length === 0 || size < bytesMax; at = seq(at + 1)) {
      const entry = this.#content.entryAt(at);
      if (entry === null) break;
      this.#content.check(at);
      taken.push(entry.bytes);
      size += entry.bytes.length;
    }
    return taken.length === 0 ? null : Buffer.concat(taken);
  }

  async *check(): AsyncIterable<CheckStep> {
    if (this.#content.isDamaged)
      yield { bytes: 0, damage: [{ key: null, why: DISK_FAILURES.damage, isOutsideState: true }] };
  }

  bytesAfter(at: Seq): number {
    const after = this.#content.entries.slice(Math.max(0, at + 1 - this.firstSeq));
    return after.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  async chainAt(at: Seq): Promise<number | null> {
    if (this.#stopped !== null) throw this.#stopped;
    await this.#disk.delay(this.#run);
    if (at === this.#content.start.last.seq) return this.#content.start.chain;
    this.#content.check(at);
    return this.#content.entryAt(at)?.chain ?? null;
  }

  quiesce(): Promise<void> {
    return this.#serialised(() =>
      this.#disk.commit(
        this.#run,
        () => {
          this.#content.syncedSeq = this.#content.lastSeq;
        },
        { needsSpace: false },
      ),
    );
  }

  cut(after: Seq): Promise<CutTail | null> {
    return this.#serialised(async () => {
      const { last, epochs } = this.#position;
      if (after >= last.seq) return null;
      assert(after + 1 >= this.firstSeq, `a cut after ${after} below the journal's start ${this.firstSeq}`);
      const firstSeq = seq(after + 1);
      const file = `cut/${epochAt(epochs, firstSeq)}-${firstSeq}-${last.seq}.seg`;
      const tail: CutTail = { file, entries: last.seq - after, firstSeq, lastSeq: last.seq };
      await this.#disk.commit(this.#run, () => {
        this.#content.cut(after);
        this.#disk.cutTails.push(tail);
      });
      this.#position = this.#content.positionAt(after);
      return tail;
    });
  }

  /** Small writes always fit on a simulated disk that is not full. */
  reserve(): Promise<void> {
    return this.#serialised(() => this.#disk.commit(this.#run, () => undefined));
  }

  async trim(through: Seq, how?: TrimMode): Promise<void> {
    if (this.#stopped !== null) throw this.#stopped;
    await this.#disk.delay(this.#run);
    if (how === 'damaged') this.#content.trimDamage(through);
    this.#content.trim(through, how === 'everything' ? 0 : this.#disk.deps.journal.retain);
  }

  async close(): Promise<void> {
    this.#stopped ??= new JournalError('the journal is closed');
    await this.#queue;
  }

  #serialised<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(async () => {
      if (this.#stopped !== null) throw this.#stopped;
      try {
        return await action();
      } catch (error) {
        if (!(error instanceof InternalError)) this.#stopped = asFailure(error);
        throw this.#stopped ?? error;
      }
    });
    this.#queue = result.catch(() => undefined);
    return result;
  }
}

const asFailure = (error: unknown): JournalError =>
  error instanceof JournalError ? error : new JournalError(String(error));

function followed(position: JournalPosition, entry: Entry): JournalPosition {
  const next = positionAfter(position, entry);
  assert(typeof next !== 'string', typeof next === 'string' ? next : '');
  return next;
}
