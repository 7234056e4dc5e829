/**
 * The state's store on LMDB: one database that maps bytes to bytes. A checkpoint writes its changes, the digests and
 * `appliedSeq` in one transaction, and reports success only after the sync. LMDB reads from the system's page
 * cache, so a store of any size opens immediately. If a value can't be read or is not what was written,
 * `DamageError` is thrown. After a failed write, every later one
 * fails too. (If the disk returns nothing at all, the kernel ends the process with SIGBUS.)
 * Pages that were read stay mapped, and count as memory of the
 * process, until the database is closed. If they take too much, the database is closed after a checkpoint and
 * opened again. The same happens to change the length of its free list (see free-list.ts).
 * Source: PROTOCOL.md §1 (state), §5.
 */
import { chmodSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { open, type RootDatabase } from 'lmdb';
import { assert, DamageError, errorText, isBug, Mutex } from '../../base/index.ts';
import type { Seq } from '../../core/pair/index.ts';
import { keyValuesIn } from '../../core/replication/index.ts';
import { discardUnsynced } from '../../migrations/files/index.ts';
import type { StateChange, Snapshot, StateStore, CheckStep } from '../../ports/index.ts';
import { isUnreadable, storageErrorReason } from '../journal/index.ts';
import { flushLibraryWrites, platform, PRIVATE_DIRECTORY, PRIVATE_FILE } from '../platform/index.ts';
import {
  APPLIED_KEY,
  appliedSeqIn,
  appliedValue,
  RECORD_KEY,
  recordIn,
  recordValue,
  type CheckpointRecord,
} from './checkpoint-record.ts';
import { StoreError, storeErrors, damagedStateText } from './errors.ts';
import { FreeList, SHORT_FREE_LIST } from './free-list.ts';
import { LmdbCheck, type DigestChange } from './lmdb-check.ts';
import { checkLmdbFiles, LOCK_FILE, type DigestMode } from './lmdb-file.ts';
import { DATA_FILE, outdated, truncated } from './lmdb-pages.ts';
import { reserveReadBuffer } from './lmdb-read-buffer.ts';
import { LmdbSnapshot } from './lmdb-snapshot.ts';
import {
  usedBytesIn,
  diskFreeAt,
  fileBytes,
  freeBytesIn,
  pageBytesOf,
  usedBytes,
  lastTransactionIn,
} from './lmdb-space.ts';
import { OverflowHeaders } from './overflow-headers.ts';
import { digestOf, rangeOf, type StateDigests } from './state-digests.ts';
import {
  inKeyOrder,
  decodeStored,
  storedKey,
  storedValue,
  unverifiedPair,
  type KeyValue,
} from './stored-key.ts';
import { ValuesInUse } from './values-in-use.ts';

type Database = RootDatabase<Buffer, Buffer>;
type StoredChange = DigestChange & Readonly<{ value: Buffer | null }>;

/** Free space that a checkpoint needs at least. */
const FULL_BYTES = 1024 * 1024;
/** If a checkpoint frees no more than this, reusing the space at once is not worth two more syncs. */
const FREED_BYTES_MAX = 1024 * 1024;
/** The limit is higher with a short free list, because the file and the disk then have space to spare. */
const SHORT_LIST_FREED_BYTES_MAX = 4 * 1024 * 1024;
/** Pages that a change takes in addition to its value: a leaf, a branch, and the rest of the value's last page. */
const CHANGE_PAGES = 3;

/**
 * Number of bytes to prepare in one turn of the event loop, which takes about 2 ms. Each change costs as much
 * as CHANGE_COST bytes, however small it is.
 */
const TURN_COST = 1024 * 1024;
const CHANGE_COST = 512;

/**
 * Limit for mapped pages. While a backlog is delivered, about 100 MiB are mapped between two checkpoints.
 * Together with everything else a server needs, this stays far below 1 GiB. Without the limit, ten million
 * messages map 3 GiB.
 */
const MAPPED_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Opens the state in the directory `path`, and creates it if it is missing. `mappedBytesMax`: limit for pages
 * that stay mapped from one checkpoint to the next, except for snapshots. Rejects with `LS_STORE_STATE`.
 */
export async function openLmdbState(
  path: string,
  mappedBytesMax = MAPPED_BYTES_MAX,
  mode: DigestMode = 'verify',
): Promise<StateStore> {
  let database: Database | undefined;
  try {
    mkdirSync(path, { recursive: true, mode: PRIVATE_DIRECTORY });
    const { unsynced, digests } = checkLmdbFiles(path, mode);
    await discardUnsynced(join(path, DATA_FILE), unsynced);
    database = openPrivateDatabase(path);
    return new LmdbState(path, database, digests, mappedBytesMax);
  } catch (error) {
    await database?.close();
    throw stateError(path, error);
  }
}

/** Opens a state that was set aside, even if some of its entries are missing or outdated. */
export const openArchivedState = (path: string): Promise<StateStore> =>
  openLmdbState(path, MAPPED_BYTES_MAX, 'compute');

/**
 * Opens the database and closes its files to other users and programs. LMDB creates files that the user's group
 * may read, and leaves its descriptor to child processes.
 */
function openPrivateDatabase(path: string, hasShortList = false): Database {
  const database = openDatabase(path, hasShortList);
  reserveReadBuffer(database);
  platform.closeAllOnExec();
  for (const name of [DATA_FILE, LOCK_FILE]) {
    const file = join(path, name);
    if (((statSync(file, { throwIfNoEntry: false })?.mode ?? 0) & 0o077) !== 0) {
      try {
        chmodSync(file, PRIVATE_FILE);
      } catch {
        // The file belongs to another user. The server reports that when it starts.
      }
    }
  }
  return database;
}

const openDatabase = (path: string, hasShortList: boolean): Database =>
  open({
    path,
    encoding: 'binary',
    keyEncoding: 'binary',
    // One database, and no cache of decoded values.
    maxDbs: 1,
    cache: false,
    // Otherwise, the unused parts of pages would carry freed memory into the file, which may contain secrets.
    noMemInit: false,
    // Each checkpoint is a batch of its own, and therefore one transaction. LMDB's automatic batches for each
    // turn of the event loop would do the same, but with a promise that nothing handles: if its commit
    // failed, for example on a full disk, the rejection would end the process.
    eventTurnBatching: false,
    // A transaction is committed only after its pages are synced. Otherwise LMDB would sync again when it closes, and
    // then take a failed transaction for stored, because Linux reports a lost write only once. Source: REASONS.md E9.
    overlappingSync: false,
    ...(hasShortList ? SHORT_FREE_LIST : {}),
    // Not `remapChunks`, which would unmap pages after reading: a transaction that removes much fails with it
    // (MDB_TXN_FULL, 3.5.6).
  });

class LmdbState implements StateStore {
  readonly #path: string;
  readonly #mappedBytesMax: number;
  readonly #pageBytes: number;
  #database: Database;
  readonly #freeList = new FreeList();
  /** The database was opened with a short free list. */
  #hasShortList = false;
  readonly #snapshots = new Set<LmdbSnapshot>();
  readonly #inUse = new ValuesInUse();
  readonly #checks = new Set<LmdbCheck>();
  /** Changes when a checkpoint resolves, which may take a second transaction. */
  #appliedSeq: Seq;
  /** The last transaction. */
  #written: CheckpointRecord;
  /** The checkpoint record in the file is at least of this transaction. An earlier release may have left it behind. */
  #recordedIn: number;
  /** Size of the pages in use after the last transaction. */
  #usedBytes: number;
  #readBytes = 0;
  #isClosed = false;
  /** The error of a write. Later ones would be missing its changes. */
  #failure: Error | null = null;
  /** The greatest length that the file has had. LMDB never shortens it. */
  #fileBytes = 0;
  /** Reads that follow each other without a pause share one check of the file. */
  #isFileChecked = false;
  /** For writes, and the steps of checks. */
  readonly #mutex = new Mutex();

  constructor(path: string, database: Database, digests: StateDigests, mappedBytesMax: number) {
    this.#path = path;
    this.#mappedBytesMax = mappedBytesMax;
    this.#pageBytes = pageBytesOf({ ...database.getStats() });
    this.#database = database;
    this.#checkLength();
    this.#usedBytes = usedBytesIn(database);
    this.#appliedSeq = appliedSeqIn(database.get(APPLIED_KEY));
    this.#written = { appliedSeq: this.#appliedSeq, transaction: lastTransactionIn(database), digests };
    this.#recordedIn = recordIn(database.get(RECORD_KEY))?.transaction ?? 0;
  }

  get appliedSeq(): Seq {
    return this.#appliedSeq;
  }

  get readBytes(): number {
    return this.#readBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Free space within the file. While a snapshot is open, only the space that was free before it counts. */
  get reusableBytes(): number {
    return Math.min(freeBytesIn(this.#database), ...[...this.#snapshots].map(({ freeBefore }) => freeBefore));
  }

  get(key: Uint8Array): Buffer | null {
    this.#assertOpen();
    const stored = storedKey(key);
    return this.#read(() => {
      const inUse = this.#inUse.get(stored);
      if (inUse !== null) return inUse;
      const found = this.#database.get(stored);
      if (found === undefined) return null;
      const { value } = this.#countRead(decodeStored({ key: stored, value: found }));
      this.#inUse.add(stored, value);
      return value;
    });
  }

  peek<T>(key: Uint8Array, pick: (value: Buffer) => T): T | null {
    this.#assertOpen();
    const stored = storedKey(key);
    return this.#read(() => {
      const value = this.#view(stored);
      if (value === null) return null;
      try {
        return pick(unverifiedPair({ key: stored, value }).value);
      } catch {
        // The checksum shows whether the value is to blame.
        return pick(decodeStored({ key: stored, value }).value);
      }
    });
  }

  range(from: Uint8Array, to: Uint8Array | null): Iterable<KeyValue> {
    this.#assertOpen();
    const end = to === null ? {} : { end: storedKey(to) };
    const range = this.#read(() => this.#database.getRange({ start: storedKey(from), ...end }));
    return this.#withStoreErrors(inKeyOrder(range));
  }

  last(from: Uint8Array, through: Uint8Array): KeyValue | null {
    this.#assertOpen();
    const [start, end] = [storedKey(through), storedKey(from)];
    return this.#read(() => {
      for (const pair of this.#database.getRange({ start, end, reverse: true, inclusiveEnd: true, limit: 1 }))
        return this.#countRead(decodeStored(pair));
      return null;
    });
  }

  async checkpoint(changes: Iterable<StateChange>, appliedSeq: Seq): Promise<void> {
    assert(appliedSeq >= this.#appliedSeq, `a checkpoint at ${appliedSeq} after one at ${this.#appliedSeq}`);
    this.#assertOpen();
    const before = this.#usedBytes;
    const writtenBytes = await this.#write(changes, appliedSeq);
    const freedMax = this.#hasShortList ? SHORT_LIST_FREED_BYTES_MAX : FREED_BYTES_MAX;
    // LMDB reuses the pages that a transaction frees only from the second transaction after it. Without this
    // empty one in between, the file would grow up to twice as large.
    if (this.#isClosed || before + writtenBytes - this.#usedBytes > freedMax)
      await this.#write([], appliedSeq);
    this.#appliedSeq = appliedSeq;
  }

  snapshot(chunkBytes: number): Snapshot {
    const snapshot = this.#read(
      () =>
        new LmdbSnapshot(this.#database, chunkBytes, {
          written: this.#written,
          closed: (it) => this.#snapshots.delete(it),
          toError: (error) => stateError(this.#path, error),
        }),
    );
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  async *check(): AsyncGenerator<CheckStep> {
    const check = new LmdbCheck(join(this.#path, DATA_FILE));
    const next = (): Promise<CheckStep | null> => {
      this.#assertOpen();
      return this.#mutex.run(() => check.step(this.#written));
    };
    this.#checks.add(check);
    try {
      for (let step = await next(); step !== null; step = await next()) yield step;
    } finally {
      this.#checks.delete(check);
    }
  }

  async install(...chunks: readonly Uint8Array[]): Promise<void> {
    await this.#write(keyValuesIn(...chunks), this.#appliedSeq);
  }

  async finishInstall(appliedSeq: Seq): Promise<void> {
    await this.#write([], appliedSeq);
    this.#appliedSeq = appliedSeq;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#mutex.idle();
    for (const snapshot of this.#snapshots) snapshot.close();
    await this.#database.close();
  }

  /**
   * Writes everything in one transaction. Synced when it fulfils, because LMDB's promises wait for that. Returns
   * roughly the size of the pages that were written.
   */
  #write(changes: Iterable<StateChange>, appliedSeq: Seq): Promise<number> {
    if (this.#isClosed) return Promise.reject(this.#closedError());
    return this.#mutex.run(async () => {
      if (this.#failure !== null) throw this.#failure;
      try {
        return await this.#batch(changes, appliedSeq);
      } catch (error) {
        throw (this.#failure = stateError(this.#path, error, 'write'));
      }
    });
  }

  #read<T>(read: () => T): T {
    try {
      if (!this.#isFileChecked) {
        this.#checkFile();
        this.#isFileChecked = true;
        queueMicrotask(() => (this.#isFileChecked = false));
      }
      return read();
    } catch (error) {
      throw stateError(this.#path, error);
    }
  }

  /**
   * Returns a value that is valid until the next read. Whatever its types say, LMDB returns a buffer that it reuses and
   * whose `length` it overrides or, if the value does not fit into that, a `Uint8Array` on the mapped file.
   */
  #view(stored: Buffer): Buffer | null {
    const found: Uint8Array | undefined = this.#database.getBinaryFast(stored);
    return found === undefined ? null : Buffer.from(found.buffer, found.byteOffset, found.length);
  }

  /** After a lost write to a meta page or a root, LMDB would show an earlier transaction and continue from there. */
  #checkFile(): void {
    this.#checkLength();
    if ((recordIn(this.#database.get(RECORD_KEY))?.transaction ?? 0) < this.#recordedIn) throw outdated();
  }

  /** Throws if another program has truncated or deleted the file. Reading a page beyond its end would be a SIGBUS. */
  #checkLength(): void {
    const size = statSync(join(this.#path, DATA_FILE), { throwIfNoEntry: false })?.size;
    if (size === undefined) throw new DamageError(`${DATA_FILE} was deleted`);
    if (size < this.#fileBytes) throw truncated(size);
    this.#fileBytes = size;
  }

  #countRead(pair: KeyValue): KeyValue {
    this.#readBytes += pair.value.length;
    return pair;
  }

  *#withStoreErrors(pairs: Iterable<KeyValue>): Generator<KeyValue> {
    try {
      for (const pair of pairs) yield this.#countRead(pair);
    } catch (error) {
      throw stateError(this.#path, error);
    }
  }

  #assertOpen(): void {
    if (this.#isClosed) throw this.#closedError();
  }

  #closedError(): StoreError {
    return new StoreError('LS_STORE_CLOSED', storeErrors.LS_STORE_CLOSED(this.#path));
  }

  async #batch(changes: Iterable<StateChange>, appliedSeq: Seq): Promise<number> {
    const headers = new OverflowHeaders(join(this.#path, DATA_FILE));
    const stored = await this.#storedChanges(changes, headers).finally(() => headers.close());
    // A read that has begun earlier would still see the pages from before a lost write.
    this.#database.resetReadTxn();
    this.#checkFile();
    const mayBeShort = this.#freeList.mayBeShort(diskFreeAt(this.#path));
    if (mayBeShort !== this.#hasShortList) await this.#reopen(mayBeShort);
    const digests = this.#written.digests.copy();
    for (const { key, amount } of stored) digests.add(rangeOf(key), amount);
    const record = { appliedSeq, transaction: this.#written.transaction + 1, digests };
    const parts = new Set<PromiseLike<boolean>>();
    // `batch` and not `transaction`: everything that is put within one call becomes one transaction, without
    // a callback from LMDB's thread.
    const transaction = this.#database.batch(() => {
      for (const { key, value } of stored)
        parts.add(value === null ? this.#database.remove(key) : this.#database.put(key, value));
      parts.add(this.#database.put(APPLIED_KEY, appliedValue(appliedSeq)));
      parts.add(this.#database.put(RECORD_KEY, recordValue(record)));
    });
    // Each part may have a promise of its own. All of them succeed or fail with the transaction, and every
    // rejection must be handled.
    await Promise.all([transaction, ...parts]).catch(causeOfFailure);
    await flushLibraryWrites(join(this.#path, DATA_FILE));
    this.#checkLength();
    // Later reads must see what was just written.
    this.#database.resetReadTxn();
    if (lastTransactionIn(this.#database) !== record.transaction) throw outdated();
    this.#written = record;
    this.#recordedIn = record.transaction;
    for (const check of this.#checks) check.changed(stored);
    for (const { key } of stored) this.#inUse.delete(key);
    const stats = { ...this.#database.getStats() };
    this.#usedBytes = usedBytes(stats);
    const isListSuspect = this.#hasShortList && this.#snapshots.size === 0;
    this.#freeList.written({ used: this.#usedBytes, file: fileBytes(stats) }, isListSuspect);
    if (platform.mappedBytes() > this.#mappedBytesMax) await this.#reopen(this.#hasShortList);
    return stored.reduce((sum, { value }) => sum + CHANGE_PAGES * this.#pageBytes + (value?.length ?? 0), 0);
  }

  /** Converts the last change of each key for LMDB. This may take long, so other work gets its turns in between. */
  async #storedChanges(
    changes: Iterable<StateChange>,
    headers: OverflowHeaders,
  ): Promise<readonly StoredChange[]> {
    const stored = new Map<string, StoredChange>();
    let cost = 0;
    for (const { key: plainKey, value: plain } of changes) {
      const key = storedKey(plainKey);
      const value = plain === null ? null : storedValue(plainKey, plain, key);
      const present = this.#present(key, headers);
      const amount = (value === null ? 0 : digestOf(key, value)) - present.digest;
      stored.set(key.toString('latin1'), { key, value, amount });
      cost += CHANGE_COST + (value?.length ?? 0) + present.bytes;
      if (cost < TURN_COST) continue;
      cost = 0;
      await new Promise(setImmediate);
    }
    return [...stored.values()];
  }

  /** If the entry is not the one that was written, the difference stays in the digest, and the next check finds it. */
  #present(key: Buffer, headers: OverflowHeaders): Readonly<{ digest: number; bytes: number }> {
    const value = this.#read(() => this.#view(key));
    if (value === null) return { digest: 0, bytes: 0 };
    // An entry of about half a page gets pages of its own.
    if (key.length + value.length > this.#pageBytes / 3) this.#read(() => headers.check(key));
    return { digest: digestOf(key, value), bytes: value.length };
  }

  /**
   * Closes the database and opens it again between two turns of the event loop, so that nothing reads from it
   * meanwhile. LMDB's `close` waits only for the promises of writes, which have all been fulfilled by then.
   * Does nothing while a snapshot is open.
   */
  async #reopen(hasShortList: boolean): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      setImmediate(() => {
        if (this.#snapshots.size > 0) return resolve();
        this.#hasShortList = hasShortList;
        this.#database
          .close()
          .then(() => (this.#database = openPrivateDatabase(this.#path, hasShortList)))
          .then(() => resolve(), reject);
      });
    });
  }
}

/** LMDB rejects with "see commitError", which is a promise that rejects with the system's own error. */
async function causeOfFailure(error: unknown): Promise<never> {
  if (error instanceof Error && 'commitError' in error) await error.commitError;
  throw error;
}

/** LMDB's errors for pages or a lock file that make no sense. After one of them, it refuses the rest of the transaction. */
const LMDB_DAMAGE =
  /MDB_(CORRUPTED|PAGE_NOTFOUND|PAGE_FULL|CURSOR_FULL|PROBLEM|BAD_TXN|BAD_RSLOT|READERS_FULL|INVALID)|Invalid argument/;

/** LMDB's errors for a limit that Lockstep should have kept. */
const LMDB_LIMIT = /MDB_(TXN_FULL|BAD_VALSIZE)/;

/** Leaves a bug as it is. If the disk takes only part of a write, LMDB reports an input/output error. */
function stateError(path: string, error: unknown, during: 'read' | 'write' = 'read'): Error {
  if (error instanceof StoreError) return error;
  if (
    error instanceof DamageError ||
    LMDB_DAMAGE.test(errorText(error)) ||
    (during === 'read' && isUnreadable(error))
  ) {
    const { why, key } = error instanceof DamageError ? error.damage : { why: errorText(error), key: null };
    return new DamageError(why, key, damagedStateText(path, why));
  }
  if (error instanceof Error && isBug(error)) return error;
  if (LMDB_LIMIT.test(errorText(error))) return new Error(errorText(error), { cause: error });
  const why =
    diskFreeAt(path) < FULL_BYTES ? `ENOSPC, ${storageErrorReason(error)}` : storageErrorReason(error);
  return new StoreError('LS_STORE_STATE', storeErrors.LS_STORE_STATE(path, why));
}
