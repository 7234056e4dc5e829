/**
 * A snapshot of the state in LMDB, which is read in chunks. It is a read transaction that stays open, so LMDB keeps the
 * pages that it sees until it is closed.
 * Source: PROTOCOL.md §1 (state), §5.
 */
import type { RootDatabase } from 'lmdb';
import { ByteWriter, DamageError } from '../../base/index.ts';
import type { Seq } from '../../core/pair/index.ts';
import { putKeyValue } from '../../core/replication/index.ts';
import type { Snapshot } from '../../ports/index.ts';
import { StoreError, storeErrors } from './errors.ts';
import { usedBytesIn, freeBytesIn, entriesIn } from './lmdb-space.ts';
import {
  appliedSeqIn,
  FIRST_KEY,
  META_KEY,
  decodeStored,
  META_CHECK_KEY,
  type KeyValue,
} from './stored-key.ts';

type Database = RootDatabase<Buffer, Buffer>;
type ReadTransaction = ReturnType<Database['useReadTransaction']>;

/**
 * Extra space at the end of a chunk, because a chunk ends with the pair that fills it. Most pairs are no
 * longer than this.
 */
const CHUNK_SPARE = 32 * 1024;

type LmdbSnapshotContext = Readonly<{
  closed: (self: LmdbSnapshot) => void;
  /** Makes the error to throw if the snapshot can't be read. */
  toError: (error: unknown) => Error;
}>;

export class LmdbSnapshot implements Snapshot {
  readonly appliedSeq: Seq;
  readonly bytes: number;
  readonly freeBefore: number;
  readonly #database: Database;
  readonly #transaction: ReadTransaction;
  readonly #chunkBytes: number;
  readonly #context: LmdbSnapshotContext;
  #isClosed = false;
  /** A damaged page of the tree can hide entries, so they are counted. */
  #entriesLeft: number;
  /** The last stored key that was returned. */
  #after: Buffer | null = null;

  constructor(database: Database, chunkBytes: number, context: LmdbSnapshotContext) {
    this.#database = database;
    this.#chunkBytes = chunkBytes;
    this.#context = context;
    this.#transaction = database.useReadTransaction();
    this.appliedSeq = appliedSeqIn(database.get(META_KEY, { transaction: this.#transaction }));
    const metas = [META_KEY, META_CHECK_KEY].filter((key) => database.get(key) !== undefined);
    this.#entriesLeft = entriesIn(database) - metas.length;
    this.bytes = usedBytesIn(database);
    this.freeBefore = freeBytesIn(database);
  }

  next(): Buffer | null {
    // Null would mean that the snapshot is complete.
    if (this.#isClosed) throw new StoreError('LS_STORE_CLOSED', storeErrors.LS_STORE_CLOSED('a snapshot'));
    try {
      return this.#chunk();
    } catch (error) {
      throw this.#context.toError(error);
    }
  }

  #chunk(): Buffer | null {
    const chunk = new ByteWriter(this.#chunkBytes + CHUNK_SPARE);
    for (const stored of this.#rest()) {
      const { key, value } = decodeStored(stored);
      putKeyValue(chunk, key, value);
      this.#after = stored.key;
      this.#entriesLeft -= 1;
      if (chunk.length >= this.#chunkBytes) break;
    }
    if (chunk.length > 0) return chunk.take();
    if (this.#entriesLeft > 0) throw new DamageError(`${this.#entriesLeft} of its entries are missing`);
    return null;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#transaction.done();
    this.#context.closed(this);
  }

  *#rest(): Generator<KeyValue> {
    const after = this.#after;
    for (const pair of this.#database.getRange({
      start: after ?? FIRST_KEY,
      transaction: this.#transaction,
    }))
      if (after === null || !pair.key.equals(after)) yield pair;
  }
}
