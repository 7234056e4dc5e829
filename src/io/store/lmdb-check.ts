/**
 * Checks the structure, every value and the digests of LMDB's file on the disk, while the database is in use. It works
 * in short steps, each from the newest root. No transaction may be written during a step.
 * Source: PROTOCOL.md §2 Repair.
 */
import { stat } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { damageIn, type Damage } from '../../base/index.ts';
import type { CheckStep } from '../../ports/index.ts';
import { UncachedReader, type ReadAt } from '../platform/index.ts';
import {
  APPLIED_KEY,
  appliedSeqIn,
  RECORD_KEY,
  recordIn,
  type CheckpointRecord,
} from './checkpoint-record.ts';
import {
  LmdbPages,
  META_BYTES_MAX,
  outdated,
  PAGE_HEADER_BYTES,
  truncated,
  type LeafEntry,
  type Overflow,
  type TreePage,
} from './lmdb-pages.ts';
import { digestOf, rangeOf, StateDigests } from './state-digests.ts';
import { corruptEntry, CRC_BYTES, decodeStored } from './stored-key.ts';

const STEP_BYTES = 2 * 1024 * 1024;
/** A shorter read counts as this long, so that the rate also limits the number of reads. */
const READ_BYTES_MIN = 32 * 1024;
const READ_AHEAD_BYTES = 256 * 1024;

/** The index of a tree, and the first key in it that is not checked yet. */
type Position = Readonly<{ tree: number; from: Buffer }>;

const DATA_TREE = 1;
const NO_KEY = Buffer.alloc(0);

/** What a transaction adds to a digest for one key. */
export type DigestChange = Readonly<{ key: Buffer; amount: number }>;

export class LmdbCheck {
  readonly #file: string;
  readonly #reader = new UncachedReader();
  /** Null at the end. */
  #position: Position | null = { tree: 0, from: NO_KEY };
  /** The digests of the keys that are checked so far. */
  #found = new StateDigests();

  constructor(file: string) {
    this.#file = file;
  }

  /** Call this for each transaction that is written between two steps. */
  changed(changes: readonly DigestChange[]): void {
    if (this.#position?.tree !== DATA_TREE) return;
    const { from } = this.#position;
    for (const { key, amount } of changes) if (key.compare(from) < 0) this.#found.add(rangeOf(key), amount);
  }

  /** Returns null after the last step. `written`: the last transaction. */
  async step(written: CheckpointRecord): Promise<CheckStep | null> {
    const position = this.#position;
    if (position === null) return null;
    const step = await this.#reader.with(this.#file, (read) =>
      new Step(read, position, this.#found.copy(), written).run(this.#file),
    );
    this.#position = step.next;
    this.#found = step.found;
    return step;
  }
}

class Step implements CheckStep {
  bytes = 0;
  readonly damage: Damage[] = [];
  /** Null at the end of the file, or if its structure is damaged. */
  next: Position | null = null;
  readonly found: StateDigests;
  readonly #readAt: ReadAt;
  readonly #start: Position;
  readonly #written: CheckpointRecord;
  #last: Readonly<{ at: number; bytes: Buffer }> = { at: 0, bytes: NO_KEY };

  constructor(read: ReadAt, start: Position, found: StateDigests, written: CheckpointRecord) {
    this.#readAt = read;
    this.#start = start;
    this.found = found;
    this.#written = written;
  }

  async run(file: string): Promise<this> {
    const { tree } = this.#start;
    try {
      const pages = new LmdbPages(await this.#readAt(0, META_BYTES_MAX), (await stat(file)).size);
      this.bytes += META_BYTES_MAX;
      if (pages.transaction !== this.#written.transaction) throw outdated();
      await this.#walk(pages, pages.trees[tree]?.roots ?? []);
      if (tree < DATA_TREE) this.next ??= { tree: tree + 1, from: NO_KEY };
      if (this.next === null) this.found.verify(this.#written.digests);
    } catch (error) {
      this.damage.push(damageIn(error));
    }
    return this;
  }

  async #walk(pages: LmdbPages, level: readonly TreePage[]): Promise<void> {
    for (const one of level) {
      if (this.next !== null) return;
      if (one.high !== null && one.high.compare(this.#start.from) <= 0) continue;
      const page = await this.#read(pages.offsetOf(one.number), pages.pageBytes);
      await (one.height > 1
        ? this.#walk(pages, pages.children(page, one))
        : this.#checkLeaf(pages, one, pages.entries(page, one)));
    }
  }

  async #checkLeaf(pages: LmdbPages, leaf: TreePage, entries: readonly LeafEntry[]): Promise<void> {
    const { tree, from } = this.#start;
    for (const { key, value } of entries) {
      if (key.compare(from) < 0) continue;
      if (this.bytes >= STEP_BYTES && !key.equals(from)) {
        this.next = { tree, from: key };
        return;
      }
      if (!Buffer.isBuffer(value)) await this.#checkLong(pages, leaf, key, value);
      else if (leaf.isFreeList) pages.freeRuns(value, leaf.number);
      else this.#checkShort(key, value);
    }
  }

  #checkShort(key: Buffer, value: Buffer): void {
    try {
      if (key.equals(APPLIED_KEY)) {
        if (appliedSeqIn(value) !== this.#written.appliedSeq) throw corruptEntry(key);
      } else if (key.equals(RECORD_KEY)) recordIn(value);
      else {
        this.found.add(rangeOf(key), digestOf(key, value));
        decodeStored({ key, value });
      }
    } catch (error) {
      this.damage.push(damageIn(error));
    }
  }

  async #checkLong(pages: LmdbPages, leaf: TreePage, key: Buffer, value: Overflow): Promise<void> {
    const start = pages.offsetOf(value.first);
    const end = start + PAGE_HEADER_BYTES + value.bytes;
    const piece = (at: number): Promise<Buffer> =>
      this.#read(at, Math.min(end - at, leaf.isFreeList ? Infinity : STEP_BYTES));
    const first = await piece(start);
    pages.checkOverflow(first, value);
    if (leaf.isFreeList) return void pages.freeRuns(first.subarray(PAGE_HEADER_BYTES), value.first);
    this.found.add(rangeOf(key), digestOf(key, first.subarray(PAGE_HEADER_BYTES)));
    let crc = crc32(first.subarray(PAGE_HEADER_BYTES + CRC_BYTES), crc32(key));
    for (let at = start + STEP_BYTES; at < end; at += STEP_BYTES) crc = crc32(await piece(at), crc);
    if (value.bytes < CRC_BYTES || crc !== first.readUInt32LE(PAGE_HEADER_BYTES))
      this.damage.push(corruptEntry(key).damage);
  }

  /** Reads ahead if the pages follow each other in the file. */
  async #read(at: number, length: number): Promise<Buffer> {
    const end = this.#last.at + this.#last.bytes.length;
    if (at < this.#last.at || at + length > end) {
      const isNext = at >= this.#last.at && at < end + READ_BYTES_MIN;
      const bytes = await this.#readAt(at, Math.max(length, isNext ? READ_AHEAD_BYTES : 0));
      if (bytes.length < length) throw truncated(at + bytes.length);
      this.bytes += Math.max(bytes.length, READ_BYTES_MIN);
      this.#last = { at, bytes };
    }
    return this.#last.bytes.subarray(at - this.#last.at, at - this.#last.at + length);
  }
}
