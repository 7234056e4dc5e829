/**
 * Checks LMDB's file before LMDB opens it. LMDB maps the file and trusts every number in it, so a damaged one ends the
 * process with a signal. This reads the headers, the pages of both trees, and the start of long values. Values have
 * checksums of their own (stored-key.ts).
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
import { DamageError } from '../../base/index.ts';
import {
  checkPage,
  DATA_FILE,
  LmdbPages,
  META_BYTES_MAX,
  PAGE_HEADER_BYTES,
  truncated,
  type LeafEntry,
  type Overflow,
  type Run,
  type Tree,
  type TreePage,
  type Unsynced,
} from './lmdb-pages.ts';

/** The start of each long value takes a read of its own. This many cover a million small messages. */
const OVERFLOWS_MAX = 20_000;

export const LOCK_FILE = 'lock.mdb';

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

class LmdbFile {
  readonly #fd: number;
  readonly #fileBytes: number;
  readonly #pages: LmdbPages;
  /** 1 for each page that was found, in use or free. */
  readonly #used: Uint8Array;
  readonly #free: Run[][] = [];
  readonly #overflows: Overflow[] = [];

  constructor(fd: number) {
    this.#fd = fd;
    this.#fileBytes = fstatSync(fd).size;
    this.#pages = new LmdbPages(this.#read(0, Math.min(META_BYTES_MAX, this.#fileBytes)), this.#fileBytes);
    this.#used = new Uint8Array(this.#pages.lastPage + 1).fill(1, 0, 2);
  }

  check(): Unsynced {
    const pages = this.#pages;
    for (const tree of pages.trees) this.#checkTree(tree);
    // LMDB would overwrite a page that is both free and in use, or that is free twice.
    for (const run of this.#free.flat()) this.#use(run);
    // In the order of the file, so that the system reads ahead.
    for (const overflow of this.#overflows.sort((a, b) => a.first - b.first))
      pages.checkOverflow(this.#read(pages.offsetOf(overflow.first), PAGE_HEADER_BYTES), overflow);
    return pages.unsynced;
  }

  #checkTree(tree: Tree): void {
    const pages = this.#pages;
    let count = 0;
    for (let level = [...tree.roots]; level.length > 0;)
      level = level
        .sort((a, b) => a.number - b.number)
        .flatMap((one) => {
          const page = this.#read(pages.offsetOf(one.number), pages.pageBytes);
          this.#use({ first: one.number, count: 1 });
          if (one.height > 1) return pages.children(page, one);
          const entries = pages.entries(page, one);
          for (const entry of entries) this.#checkValue(entry, one);
          count += entries.length;
          return [];
        });
    if (count !== tree.entries)
      throw new DamageError(`${DATA_FILE} is corrupt: it has ${count} of its ${tree.entries} entries`);
  }

  #checkValue({ value }: LeafEntry, { isFreeList, number }: TreePage): void {
    const pages = this.#pages;
    const isLong = !Buffer.isBuffer(value);
    if (isLong) this.#use(value);
    if (isLong && this.#overflows.length < OVERFLOWS_MAX) this.#overflows.push(value);
    if (!isFreeList) return;
    const list = isLong ? this.#read(pages.offsetOf(value.first) + PAGE_HEADER_BYTES, value.bytes) : value;
    this.#free.push(pages.freeRuns(list, isLong ? value.first : number));
  }

  #use({ first, count }: Run): void {
    checkPage(!this.#used.subarray(first, first + count).includes(1), first);
    this.#used.fill(1, first, first + count);
  }

  #read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(this.#fd, bytes, 0, length, at) < length) throw truncated(this.#fileBytes);
    return bytes;
  }
}
