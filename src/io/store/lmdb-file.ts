/**
 * Checks LMDB's file before LMDB opens it. LMDB maps the file and trusts every number in it, so a damaged one ends the
 * process with a signal. This reads the headers, the pages of both trees, and the start of long values. Values have
 * checksums of their own (stored-key.ts). Source: mdb.c in lmdb 3.5, for 64-bit little-endian machines.
 */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  openSync,
  readSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';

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
const KIND = { branch: 1, leaf: 2, overflow: 4, meta: 8, bits: 0x6f } as const;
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
/** The only flag of a leaf's entry: it has a reference of this length in place of its value. */
const [IS_OVERFLOW, REFERENCE_BYTES] = [1, 24];
const DEPTH_MAX = 32;
/** The start of each long value takes a read of its own. This many cover a million small messages. */
const OVERFLOWS_MAX = 20_000;
/** Free pages at the end may never have been written, so the file may be shorter than its pages. */
const UNWRITTEN_BYTES_MAX = 2 ** 36;

export const DATA_FILE = 'data.mdb';
export const LOCK_FILE = 'lock.mdb';

/** The transactions in a file that were never synced: none, the last one, or the only one. */
export type Unsynced = 'none' | 'last' | 'only';

/** Throws if LMDB can't use the files in this directory. They need not exist. */
export function checkLmdbFiles(directory: string): Unsynced {
  const [data, lock] = [join(directory, DATA_FILE), join(directory, LOCK_FILE)];
  // If `open` of lmdb fails for any reason, it uses memory that it has freed.
  for (const file of [data, lock]) {
    // A link that leads nowhere is there too.
    const isThere = lstatSync(file, { throwIfNoEntry: false }) !== undefined;
    accessSync(isThere ? file : directory, constants.R_OK | constants.W_OK);
    if (isThere && !statSync(file).isFile()) throw new Error(`${file} is not a file`);
  }
  if (!existsSync(data)) return 'none';
  const fd = openSync(data, 'r');
  try {
    return fstatSync(fd).size === 0 ? 'none' : new LmdbFile(fd).check();
  } finally {
    closeSync(fd);
  }
}

export const truncated = (fileBytes: number): Error =>
  new Error(`${DATA_FILE} is truncated: it ends after ${fileBytes} bytes`);

const u64 = (bytes: Buffer, at: number): number =>
  bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
const transactionOf = (meta: Buffer): number => u64(meta, META.transaction);

class LmdbFile {
  readonly #fd: number;
  readonly #fileBytes: number;
  #pageBytes = 0;
  #lastPage = 0;
  #transaction = 0;
  /** The first page and the length in pages of each long value. */
  readonly #overflows: [first: number, count: number][] = [];

  constructor(fd: number) {
    this.#fd = fd;
    this.#fileBytes = fstatSync(fd).size;
  }

  check(): Unsynced {
    const metas = this.#metas().sort((a, b) => transactionOf(b) - transactionOf(a));
    const latest = Math.max(...metas.map(transactionOf));
    const synced = metas.find((meta) => (meta.readUInt16LE(META.flags) & UNSYNCED) === 0);
    if (synced === undefined || transactionOf(synced) === 0) {
      this.#require(latest <= 1, 0);
      return latest === 0 ? 'none' : 'only';
    }
    this.#lastPage = u64(synced, META.lastPage);
    this.#transaction = transactionOf(synced);
    this.#checkTree(synced.subarray(META.freeTree), true);
    this.#require(synced.readUInt16LE(META.mainTree + TREE.flags) === 0, 0);
    this.#checkTree(synced.subarray(META.mainTree), false);
    // In the order of the file, so that the system reads ahead.
    for (const [first, count] of this.#overflows.slice(0, OVERFLOWS_MAX).sort(([a], [b]) => a - b))
      this.#require(
        this.#page(first, KIND.overflow, PAGE.headerBytes).readUInt32LE(PAGE.pages) === count,
        first,
      );
    return latest > this.#transaction ? 'last' : 'none';
  }

  /**
   * The first two pages describe the last two transactions. If LMDB syncs after its commit, the second half of the
   * first page describes the last one that it has synced.
   */
  #metas(): Buffer[] {
    const first = this.#read(0, META.bytes);
    const pageBytes = (this.#pageBytes = first.readUInt32LE(META.pageBytes));
    this.#require(pageBytes >= 512 && pageBytes <= 65_536 && Number.isInteger(Math.log2(pageBytes)), 0);
    const metas = [first, this.#read(pageBytes, pageBytes)];
    for (const [number, meta] of metas.entries())
      this.#require(
        meta.readUInt16LE(PAGE.kind) === KIND.meta &&
          meta.readUInt32LE(META.magic) === MAGIC &&
          meta.readUInt16LE(META.version) === VERSION &&
          (transactionOf(meta) > 0 || u64(meta, META.lastPage) === 1),
        number,
      );
    const lastSynced = this.#read(pageBytes / 2, META.bytes);
    this.#require(transactionOf(lastSynced) <= Math.max(...metas.map(transactionOf)), 0);
    if (transactionOf(lastSynced) > 0) metas.push(lastSynced);
    for (const [number, meta] of metas.entries())
      this.#require(
        meta.readUInt32LE(META.pageBytes) === pageBytes &&
          (meta.readUInt16LE(META.flags) & ENCRYPTED) === 0 &&
          Number.isSafeInteger(transactionOf(meta)) &&
          u64(meta, META.lastPage) * pageBytes <= this.#fileBytes + UNWRITTEN_BYTES_MAX,
        number % 2,
      );
    return metas;
  }

  /** `isFreeList`: the values of the tree are lists of free pages. */
  #checkTree(tree: Buffer, isFreeList: boolean): void {
    const depth = tree.readUInt16LE(TREE.depth);
    this.#require(depth <= DEPTH_MAX && (depth === 0) === (tree.readBigInt64LE(TREE.root) === -1n), 0);
    let entries = 0;
    let level = depth === 0 ? [] : [u64(tree, TREE.root)];
    for (let height = depth; height > 0; height -= 1) {
      const children: number[] = [];
      for (const [index, number] of level.sort((a, b) => a - b).entries()) {
        this.#require(number !== level[index - 1], number);
        const page = this.#page(number, height > 1 ? KIND.branch : KIND.leaf, this.#pageBytes);
        for (const at of this.#nodesIn(page, number)) {
          if (height > 1) children.push(page.readUIntLE(at, 6));
          else this.#checkValue(page, at, isFreeList);
          if (height === 1) entries += 1;
        }
      }
      level = children;
    }
    if (entries !== u64(tree, TREE.entries))
      throw new Error(`${DATA_FILE} is corrupt: it has ${entries} of its ${u64(tree, TREE.entries)} entries`);
  }

  /** Returns the offsets of the entries of a branch or leaf. */
  #nodesIn(page: Buffer, number: number): number[] {
    const [lower, upper] = [page.readUInt16LE(PAGE.lower), page.readUInt16LE(PAGE.upper)];
    this.#require(lower >= 2 && lower <= upper && PAGE.headerBytes + upper < page.length, number);
    const nodes: number[] = [];
    for (let slot = 0; slot < lower; slot += 2) {
      const at = PAGE.headerBytes + page.readUInt16LE(PAGE.headerBytes + slot);
      this.#require(at >= PAGE.headerBytes + upper && at + NODE.headerBytes <= page.length, number);
      this.#require(at + NODE.headerBytes + page.readUInt16LE(at + NODE.keyBytes) <= page.length, number);
      nodes.push(at);
    }
    return nodes;
  }

  #checkValue(leaf: Buffer, node: number, isFreeList: boolean): void {
    const number = u64(leaf, PAGE.number);
    const [bytes, flags] = [leaf.readUInt32LE(node + NODE.valueBytes), leaf.readUInt16LE(node + NODE.flags)];
    const at = node + NODE.headerBytes + leaf.readUInt16LE(node + NODE.keyBytes);
    const isOverflow = flags === IS_OVERFLOW;
    // Each value has a checksum or a length. Zeros in place of an entry would pass for an empty one.
    this.#require(bytes > 0 && (isOverflow || flags === 0), number);
    this.#require(at + (isOverflow ? REFERENCE_BYTES : bytes) <= leaf.length, number);
    if (!isOverflow)
      return isFreeList ? this.#checkFreeList(leaf.subarray(at, at + bytes), number) : undefined;
    const [first, count] = [u64(leaf, at), u64(leaf, at + 16)];
    const [start, length] = [first * this.#pageBytes + PAGE.headerBytes, count * this.#pageBytes];
    this.#require(first + count - 1 <= this.#lastPage && PAGE.headerBytes + bytes <= length, number);
    if (start + bytes > this.#fileBytes) throw truncated(this.#fileBytes);
    this.#overflows.push([first, count]);
    if (isFreeList) this.#checkFreeList(this.#read(start, bytes), first);
  }

  /** A list has its length, and then page numbers. A negative number is the length of a run of pages. */
  #checkFreeList(list: Buffer, number: number): void {
    this.#require(list.length >= 8 && (u64(list, 0) + 1) * 8 <= list.length, number);
    for (let index = u64(list, 0); index > 0; index -= 1)
      this.#require(Math.abs(Number(list.readBigInt64LE(index * 8))) <= this.#lastPage, number);
  }

  /** Returns the first `bytes` of a page. */
  #page(number: number, kind: number, bytes: number): Buffer {
    this.#require(number <= this.#lastPage, number);
    const page = this.#read(number * this.#pageBytes, bytes);
    this.#require(
      u64(page, PAGE.number) === number &&
        u64(page, PAGE.transaction) <= this.#transaction &&
        (page.readUInt16LE(PAGE.kind) & KIND.bits) === kind,
      number,
    );
    return page;
  }

  #read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(this.#fd, bytes, 0, length, at) < length) throw truncated(this.#fileBytes);
    return bytes;
  }

  #require(isRight: boolean, page: number): void {
    if (!isRight) throw new Error(`${DATA_FILE} is corrupt in page ${page}`);
  }
}
