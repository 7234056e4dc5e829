/**
 * Parses and checks the pages of LMDB's file, without reading it. Each function throws `DamageError`.
 * Source: mdb.c in lmdb 3.5, for 64-bit little-endian machines.
 */
import { DamageError } from '../../base/index.ts';
import type { Unsynced } from '../../migrations/files/index.ts';

/** Offsets in the header of each page. `lower` and `upper` enclose its free space; a long value has `pages` instead. */
const PAGE = {
  number: 0,
  transaction: 8,
  kind: 18,
  lower: 20,
  upper: 22,
  pages: 20,
  headerBytes: 24,
} as const;
/** `bits` includes two flags that LMDB never writes. A page that has one can't be changed any more. */
const KIND = { branch: 1, leaf: 2, overflow: 4, meta: 8, bits: 0xc06f } as const;
/** Offsets in a meta page, which describes the file after one transaction. */
const META = {
  ...{ magic: 24, version: 28, pageBytes: 48, flags: 52, freeTree: 48, mainTree: 96 },
  ...{ lastPage: 144, transaction: 152, bytes: 168 },
} as const;
const TREE = { flags: 4, depth: 6, entries: 32, root: 40 } as const;
/** Offsets in an entry of a page. In a branch, the first six bytes are the number of a child. */
const NODE = { valueBytes: 0, flags: 4, keyBytes: 6, headerBytes: 8 } as const;
const [MAGIC, VERSION] = [0xbeefc0de, 2];
/** Flags of a meta page. */
const [UNSYNCED, ENCRYPTED] = [0x1000, 0x2000];
/** The lowest flags of a meta page say how the free list is sorted. Only that for integer keys is set. */
const [FREE_TREE_FLAGS, INTEGER_KEYS] = [0x7f, 0x08];
/** The only flag of a leaf's entry: it has a reference of this length in place of its value. */
const [IS_OVERFLOW, REFERENCE_BYTES] = [1, 24];
const DEPTH_MAX = 32;
/** Free pages at the end may never have been written, so the file may be shorter than its pages. */
const UNWRITTEN_BYTES_MAX = 2 ** 36;

export const DATA_FILE = 'data.mdb';
export const PAGE_HEADER_BYTES = PAGE.headerBytes;
/** Both meta pages are within this many bytes from the start of the file. */
export const META_BYTES_MAX = 2 * 65_536;

/** A page of a tree. Its keys are from `low` up to but not including `high`; null: no limit. Leaves have the height 1. */
export type TreePage = Readonly<{
  number: number;
  height: number;
  isFreeList: boolean;
  low: Buffer | null;
  high: Buffer | null;
}>;
export type Tree = Readonly<{ roots: readonly TreePage[]; entries: number }>;
/** Consecutive pages. */
export type Run = Readonly<{ first: number; count: number }>;
/** A long value, which follows the header of its first page. */
export type Overflow = Run & Readonly<{ bytes: number }>;
export type LeafEntry = Readonly<{ key: Buffer; value: Buffer | Overflow }>;

export const outdated = (): Error => new DamageError(`${DATA_FILE} has lost a part of its last checkpoint`);

export const truncated = (fileBytes: number): Error =>
  new DamageError(`${DATA_FILE} is truncated: it ends after ${fileBytes} bytes`);

const u64 = (bytes: Buffer, at: number): number =>
  bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
const transactionOf = (meta: Buffer): number => u64(meta, META.transaction);

/** The transaction that wrote a page of a tree. */
export const writerOf = (page: Buffer): number => u64(page, PAGE.transaction);

export function checkPage(isRight: boolean, page: number): asserts isRight {
  if (!isRight) throw new DamageError(`${DATA_FILE} is corrupt in page ${page}`);
}

/** The file as of its last transaction that was synced. */
export class LmdbPages {
  readonly pageBytes: number;
  readonly lastPage: number = 1;
  readonly unsynced: Unsynced;
  /** The lists of free pages, and then the data. */
  readonly trees: readonly Tree[] = [];
  readonly #fileBytes: number;
  readonly transaction: number = 0;

  /** `start`: the first bytes of the file. */
  constructor(start: Buffer, fileBytes: number) {
    if (start.length < META.bytes) throw truncated(fileBytes);
    this.#fileBytes = fileBytes;
    this.pageBytes = start.readUInt32LE(META.pageBytes);
    const metas = this.#metas(start).sort((a, b) => transactionOf(b) - transactionOf(a));
    const latest = Math.max(...metas.map(transactionOf));
    const synced = metas.find((meta) => (meta.readUInt16LE(META.flags) & UNSYNCED) === 0);
    if (synced === undefined || transactionOf(synced) === 0) {
      checkPage(latest <= 1, 0);
      this.unsynced = latest === 0 ? 'none' : 'only';
      return;
    }
    this.lastPage = u64(synced, META.lastPage);
    this.transaction = transactionOf(synced);
    this.unsynced = latest > this.transaction ? 'last' : 'none';
    checkPage(synced.readUInt16LE(META.mainTree + TREE.flags) === 0, 0);
    this.trees = [
      treeIn(synced.subarray(META.freeTree), true),
      treeIn(synced.subarray(META.mainTree), false),
    ];
  }

  /** Returns where a page starts in the file. */
  offsetOf(number: number): number {
    checkPage(number <= this.lastPage, number);
    return number * this.pageBytes;
  }

  children(page: Buffer, parent: TreePage): TreePage[] {
    return this.#nodesIn(page, parent).map(({ at, key }, index, nodes) => ({
      number: page.readUIntLE(at, 6),
      height: parent.height - 1,
      isFreeList: parent.isFreeList,
      low: index === 0 ? parent.low : key,
      high: nodes[index + 1]?.key ?? parent.high,
    }));
  }

  entries(page: Buffer, leaf: TreePage): LeafEntry[] {
    return this.#nodesIn(page, leaf).map(({ at, key, data }) => {
      const [bytes, flags] = [page.readUInt32LE(at + NODE.valueBytes), page.readUInt16LE(at + NODE.flags)];
      // Each value has a checksum or a length. Zeros in place of an entry would pass for an empty one.
      checkPage(bytes > 0 && (flags === IS_OVERFLOW || flags === 0), leaf.number);
      if (flags === 0) return { key, value: data };
      const [first, count] = [u64(data, 0), u64(data, 16)];
      checkPage(
        first + count - 1 <= this.lastPage && PAGE.headerBytes + bytes <= count * this.pageBytes,
        leaf.number,
      );
      if (this.offsetOf(first) + PAGE.headerBytes + bytes > this.#fileBytes) throw truncated(this.#fileBytes);
      return { key, value: { first, count, bytes } };
    });
  }

  checkOverflow(header: Buffer, { first, count }: Overflow): void {
    this.#checkHeader(header, first, KIND.overflow);
    checkPage(header.readUInt32LE(PAGE.pages) === count, first);
  }

  /** A list has its length, and then page numbers. A negative number is the length of the run that starts at the next one. */
  freeRuns(list: Buffer, number: number): Run[] {
    checkPage(list.length >= 8 && (u64(list, 0) + 1) * 8 <= list.length, number);
    const runs: Run[] = [];
    for (let index = 1, count = 1; index <= u64(list, 0); index += 1) {
      const entry = Number(list.readBigInt64LE(index * 8));
      checkPage(Math.abs(entry) <= this.lastPage, number);
      if (entry > 0) runs.push({ first: entry, count });
      count = entry < 0 ? -entry : 1;
    }
    return runs;
  }

  /**
   * The first two pages describe the last two transactions. If LMDB syncs after its commit, the second half of the
   * first page describes the last one that it has synced.
   */
  #metas(first: Buffer): Buffer[] {
    const { pageBytes } = this;
    checkPage(pageBytes >= 512 && pageBytes <= 65_536 && Number.isInteger(Math.log2(pageBytes)), 0);
    if (first.length < 2 * pageBytes) throw truncated(this.#fileBytes);
    const metas = [first, first.subarray(pageBytes)];
    for (const [number, meta] of metas.entries())
      checkPage(
        meta.readUInt16LE(PAGE.kind) === KIND.meta &&
          meta.readUInt32LE(META.magic) === MAGIC &&
          meta.readUInt16LE(META.version) === VERSION &&
          (transactionOf(meta) > 0 || u64(meta, META.lastPage) === 1),
        number,
      );
    const lastSynced = first.subarray(pageBytes / 2);
    checkPage(transactionOf(lastSynced) <= Math.max(...metas.map(transactionOf)), 0);
    if (transactionOf(lastSynced) > 0) metas.push(lastSynced);
    for (const [number, meta] of metas.entries())
      checkPage(
        meta.readUInt32LE(META.pageBytes) === pageBytes &&
          (meta.readUInt16LE(META.flags) & (ENCRYPTED | FREE_TREE_FLAGS)) === INTEGER_KEYS &&
          Number.isSafeInteger(transactionOf(meta)) &&
          u64(meta, META.lastPage) * pageBytes <= this.#fileBytes + UNWRITTEN_BYTES_MAX,
        number % 2,
      );
    return metas;
  }

  /** Returns the entries of a branch or leaf. They must fill the end of the page, and be where a search would look. */
  #nodesIn(page: Buffer, { number, height, isFreeList, low, high }: TreePage) {
    this.#checkHeader(page, number, height > 1 ? KIND.branch : KIND.leaf);
    const [lower, upper] = [page.readUInt16LE(PAGE.lower), page.readUInt16LE(PAGE.upper)];
    checkPage(
      lower >= 2 && lower % 2 === 0 && lower <= upper && PAGE.headerBytes + upper < page.length,
      number,
    );
    const nodes: Readonly<{ at: number; key: Buffer; data: Buffer }>[] = [];
    let end = PAGE.headerBytes + upper;
    let previous: Buffer | null = null;
    for (let slot = 0; slot < lower; slot += 2) {
      const at = PAGE.headerBytes + page.readUInt16LE(PAGE.headerBytes + slot);
      checkPage(at >= PAGE.headerBytes + upper && at + NODE.headerBytes <= page.length, number);
      const keyEnd = at + NODE.headerBytes + page.readUInt16LE(at + NODE.keyBytes);
      const isOverflow = page.readUInt16LE(at + NODE.flags) === IS_OVERFLOW;
      const dataEnd =
        keyEnd + (height > 1 ? 0 : isOverflow ? REFERENCE_BYTES : page.readUInt32LE(at + NODE.valueBytes));
      checkPage(dataEnd <= page.length, number);
      end += 2 * Math.ceil((dataEnd - at) / 2);
      const stored = page.subarray(at + NODE.headerBytes, keyEnd);
      // The keys of the free lists are little-endian numbers.
      const key = isFreeList ? Buffer.from(stored).reverse() : stored;
      nodes.push({ at, key, data: page.subarray(keyEnd, dataEnd) });
      // The first key of a branch is never compared.
      if (height > 1 && slot === 0) continue;
      checkPage(
        previous === null ? low === null || low.compare(key) <= 0 : previous.compare(key) < 0,
        number,
      );
      previous = key;
    }
    checkPage(
      end === page.length && (high === null || previous === null || previous.compare(high) < 0),
      number,
    );
    return nodes;
  }

  #checkHeader(page: Buffer, number: number, kind: number): void {
    checkPage(
      u64(page, PAGE.number) === number &&
        writerOf(page) <= this.transaction &&
        (page.readUInt16LE(PAGE.kind) & KIND.bits) === kind,
      number,
    );
  }
}

function treeIn(bytes: Buffer, isFreeList: boolean): Tree {
  const height = bytes.readUInt16LE(TREE.depth);
  checkPage(height <= DEPTH_MAX && (height === 0) === (bytes.readBigInt64LE(TREE.root) === -1n), 0);
  const root = { number: u64(bytes, TREE.root), height, isFreeList, low: null, high: null };
  return { roots: height === 0 ? [] : [root], entries: u64(bytes, TREE.entries) };
}
