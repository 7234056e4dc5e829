/**
 * A snapshot of the state in LMDB, which is read in chunks. It is a read transaction that stays open, so LMDB keeps the
 * pages that it sees until it is closed.
 * Source: PROTOCOL.md §1 (state), §5.
 */
import type { RootDatabase } from 'lmdb';
import { ByteWriter } from '../../base/index.ts';
import type { Seq } from '../../core/pair/index.ts';
import { putKeyValue } from '../../core/replication/index.ts';
import type { Snapshot } from '../../ports/index.ts';
import { StoreError, storeErrors } from './errors.ts';
import {
  APPLIED_KEY,
  appliedSeqIn,
  RECORD_KEY,
  recordIn,
  type CheckpointRecord,
} from './checkpoint-record.ts';
import { usedBytesIn, freeBytesIn } from './lmdb-space.ts';
import { digestOf, rangeOf, StateDigests } from './state-digests.ts';
import { corruptEntry, FIRST_KEY, decodeStored, type KeyValue } from './stored-key.ts';

type Database = RootDatabase<Buffer, Buffer>;
type ReadTransaction = ReturnType<Database['useReadTransaction']>;

/**
 * Extra space at the end of a chunk, because a chunk ends with the pair that fills it. Most pairs are no
 * longer than this.
 */
const CHUNK_SPARE = 32 * 1024;

type LmdbSnapshotContext = Readonly<{
  /** The last transaction that is known to be complete. The snapshot may show the next one. */
  written: CheckpointRecord;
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
  /** Damage can hide entries, or show earlier ones. */
  readonly #found = new StateDigests();
  readonly #written: StateDigests;
  /** The last stored key that was returned. */
  #after: Buffer | null = null;

  constructor(database: Database, chunkBytes: number, context: LmdbSnapshotContext) {
    this.#database = database;
    this.#chunkBytes = chunkBytes;
    this.#context = context;
    const record = recordIn(database.get(RECORD_KEY));
    const isNext = record !== null && record.transaction > context.written.transaction;
    this.#written = (isNext ? record.digests : null) ?? context.written.digests;
    this.appliedSeq = appliedSeqIn(database.get(APPLIED_KEY));
    if (this.appliedSeq !== (isNext ? record : context.written).appliedSeq) throw corruptEntry(APPLIED_KEY);
    // The same transaction as that of the reads above, which happen in this turn.
    this.#transaction = database.useReadTransaction();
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
      this.#found.add(rangeOf(stored.key), digestOf(stored.key, stored.value));
      if (chunk.length >= this.#chunkBytes) break;
    }
    if (chunk.length > 0) return chunk.take();
    this.#found.verify(this.#written);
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
