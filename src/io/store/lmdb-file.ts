/**
 * Checks LMDB's file before LMDB opens it. LMDB maps the file and trusts every number in it, so a damaged one ends the
 * process with a signal. This reads the headers, the pages of both trees, and the start of long values. That is enough
 * to compute the digests too. Values have checksums of their own (stored-key.ts).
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
import { crc32 } from 'node:zlib';
import { DamageError } from '../../base/index.ts';
import type { Unsynced } from '../../migrations/files/index.ts';
import { APPLIED_KEY, appliedSeqIn, RECORD_KEY, recordIn } from './checkpoint-record.ts';
import { StoreError, storeErrors } from './errors.ts';
import {
  checkPage,
  DATA_FILE,
  LmdbPages,
  META_BYTES_MAX,
  outdated,
  PAGE_HEADER_BYTES,
  truncated,
  writerOf,
  type LeafEntry,
  type Overflow,
  type Run,
  type Tree,
  type TreePage,
} from './lmdb-pages.ts';
import { checksumIn, digestOf, rangeOf, StateDigests } from './state-digests.ts';
import { corruptEntry, CRC_BYTES, FIRST_KEY } from './stored-key.ts';

/**
 * The start of each long value takes a read of its own. This many cover a million small messages. The digest of a
 * range with more is left to the check.
 */
const OVERFLOWS_MAX = 20_000;

/** `compute` takes the entries as they are, for a state of which only the remains are read. */
export type DigestMode = 'verify' | 'compute';
export type CheckedFile = Readonly<{ unsynced: Unsynced; digests: StateDigests }>;

export const LOCK_FILE = 'lock.mdb';

/** Throws if LMDB can't use the files in this directory. They need not exist. */
export function checkLmdbFiles(directory: string, mode: DigestMode): CheckedFile {
  const [data, lock] = [join(directory, DATA_FILE), join(directory, LOCK_FILE)];
  // If `open` of lmdb fails for any reason, it uses memory that it has freed.
  for (const file of [data, lock]) {
    // A link that leads nowhere is there too.
    const isThere = lstatSync(file, { throwIfNoEntry: false }) !== undefined;
    accessSync(isThere ? file : directory, constants.R_OK | constants.W_OK);
    if (isThere && !statSync(file).isFile())
      throw new StoreError('LS_STORE_STATE', storeErrors.LS_STORE_STATE(file, 'it is not a file'));
  }
  const empty: CheckedFile = { unsynced: 'none', digests: new StateDigests() };
  if (!existsSync(data)) return empty;
  const fd = openSync(data, 'r');
  try {
    return fstatSync(fd).size === 0 ? empty : new LmdbFile(fd, mode).check();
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
  /** Long values whose start is not read yet. Those of the free list have no range. */
  #overflows: (Overflow & Readonly<{ range: number | null }>)[] = [];
  readonly #overflowsByRange = new Map<number, number>();
  /** The ranges whose long values are not all read. */
  readonly #skipped = new Set<number>();
  readonly #found = new StateDigests();
  /** Null if they must be computed. */
  readonly #written: StateDigests | null;

  constructor(fd: number, mode: DigestMode) {
    this.#fd = fd;
    this.#fileBytes = fstatSync(fd).size;
    this.#pages = new LmdbPages(this.#read(0, Math.min(META_BYTES_MAX, this.#fileBytes)), this.#fileBytes);
    this.#used = new Uint8Array(this.#pages.lastPage + 1).fill(1, 0, 2);
    this.#written = mode === 'verify' ? this.#storedDigests() : null;
  }

  check(): CheckedFile {
    const pages = this.#pages;
    for (const tree of pages.trees) this.#checkTree(tree);
    // LMDB would overwrite a page that is both free and in use, or that is free twice.
    for (const run of this.#free.flat()) this.#use(run);
    this.#readOverflows();
    if (this.#written !== null) this.#found.verify(this.#written, this.#skipped);
    return { unsynced: pages.unsynced, digests: this.#written ?? this.#found };
  }

  /** Returns null if an earlier release has written the last transaction. */
  #storedDigests(): StateDigests | null {
    const pages = this.#pages;
    let first = pages.trees.at(-1)?.roots[0];
    while (first !== undefined && first.height > 1) first = pages.children(this.#page(first), first)[0];
    if (first === undefined) return null;
    const page = this.#page(first);
    const entries = pages.entries(page, first);
    const valueOf = (wanted: Buffer): Buffer | undefined => {
      const value = entries.find(({ key }) => key.equals(wanted))?.value;
      return value === undefined || Buffer.isBuffer(value) ? value : this.#longValue(value);
    };
    const record = recordIn(valueOf(RECORD_KEY));
    if (record === null) return null;
    if (record.transaction < pages.transaction) {
      // Every release changes this page in each checkpoint.
      if (writerOf(page) < pages.transaction) throw outdated();
      return null;
    }
    if (record.appliedSeq !== appliedSeqIn(valueOf(APPLIED_KEY))) throw corruptEntry(APPLIED_KEY);
    return record.digests;
  }

  #checkTree(tree: Tree): void {
    const pages = this.#pages;
    let count = 0;
    for (let level = [...tree.roots]; level.length > 0;)
      level = level
        .sort((a, b) => a.number - b.number)
        .flatMap((one) => {
          const page = this.#page(one);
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

  #checkValue({ key, value }: LeafEntry, { isFreeList, number }: TreePage): void {
    const range = !isFreeList && key[0] === FIRST_KEY[0] ? rangeOf(key) : null;
    // No checksum of a value shows that its key has left the state's keys.
    checkPage(isFreeList || range !== null || key.equals(APPLIED_KEY) || key.equals(RECORD_KEY), number);
    if (Buffer.isBuffer(value)) {
      if (isFreeList) this.#free.push(this.#pages.freeRuns(value, number));
      if (range !== null) this.#found.add(range, digestOf(key, value));
      return;
    }
    this.#use(value);
    if (isFreeList) this.#free.push(this.#pages.freeRuns(this.#longValue(value), value.first));
    if (range !== null) {
      const count = (this.#overflowsByRange.get(range) ?? 0) + 1;
      this.#overflowsByRange.set(range, count);
      if (count > OVERFLOWS_MAX && this.#written !== null) return void this.#skipped.add(range);
      this.#found.add(range, crc32(key));
    }
    if (this.#overflows.push({ range, ...value }) >= OVERFLOWS_MAX) this.#readOverflows();
  }

  /** Reads in the order of the file, so that the system reads ahead. */
  #readOverflows(): void {
    const pages = this.#pages;
    for (const overflow of this.#overflows.sort((a, b) => a.first - b.first)) {
      const start = this.#read(pages.offsetOf(overflow.first), PAGE_HEADER_BYTES + CRC_BYTES);
      pages.checkOverflow(start, overflow);
      if (overflow.range !== null)
        this.#found.add(overflow.range, checksumIn(start.subarray(PAGE_HEADER_BYTES)));
    }
    this.#overflows = [];
  }

  #page({ number }: TreePage): Buffer {
    return this.#read(this.#pages.offsetOf(number), this.#pages.pageBytes);
  }

  #longValue({ first, bytes }: Overflow): Buffer {
    return this.#read(this.#pages.offsetOf(first) + PAGE_HEADER_BYTES, bytes);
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
