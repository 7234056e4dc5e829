/**
 * A server's store directory: its identity, its journal and its state. A full synchronisation creates a
 * second one beside it and then replaces the first as a whole. Source: PROTOCOL.md §1, §5.
 */
import type {
  ArbitrationRecord,
  EpochStart,
  StoreFormats,
  PairId,
  Seq,
  Stamp,
  StoreId,
} from '../core/pair/index.ts';
import type { CheckStep, IntegrityRecord } from './integrity.ts';
import type { Journal } from './journal.ts';
import type { DiskSpace } from './resources.ts';
import type { StateStore } from './state-store.ts';

export type StoreIdentity = Readonly<{
  storeId: StoreId;
  pairId: PairId | null;
  isComplete: boolean;
  recordSeen: ArbitrationRecord | null;
}>;

/** The start of the journal in a newly installed store: directly after the snapshot. */
export type JournalOrigin = Readonly<{ last: Stamp; chain: number; epochs: readonly EpochStart[] }>;

export interface Store {
  readonly identity: StoreIdentity;
  /** The formats that anything in the store may use. Source: PROTOCOL.md §2 Formats. */
  readonly uses: StoreFormats;
  /** The pair of which an operator has cleared this server when this store was created (rule Clear). */
  readonly clearedOf?: PairId | undefined;
  readonly journal: Journal;
  readonly state: StateStore;
  /** As it was when the store was opened, with the damage that was found then. */
  readonly integrity: IntegrityRecord;
  /** Durable when it resolves. */
  saveIntegrity(record: IntegrityRecord): Promise<void>;
  /** Verifies all files of the store. Rejects if it can't, for example because the store was closed. */
  check(): AsyncIterable<CheckStep>;
  /**
   * Repairs what the last check has found outside the state. `through`: the end of a durable checkpoint that was found
   * whole. Damage in later entries stays for the next call. Rejects if the disk fails.
   */
  repairInPlace(through: Seq): Promise<void>;
  /** Replaces the identity, durably when it resolves. `storeId` never changes. */
  saveIdentity(identity: StoreIdentity): Promise<void>;
  /** Durable when it resolves. Only then may data of a newer format be written. The numbers never decrease. */
  saveUses(uses: StoreFormats): Promise<void>;
  /**
   * Reserves disk space for everything that a claim writes to this store (`recordSeen`, the epoch's first
   * entry). If there is not enough, it rejects and changes nothing.
   */
  reserveClaim(): Promise<void>;
  /**
   * Writes and syncs a few bytes that nothing reads. Returns why no write could begin, or else null. Rejects if the
   * write itself fails, unless the disk is only full.
   */
  testWrite(): Promise<string | null>;
  /** Returns null if the system does not report it. */
  diskSpace(): Promise<DiskSpace | null>;
  /** Returns the space that removing the store would free. */
  sizeOnDisk(): Promise<number>;
  close(): Promise<void>;
}

export interface StoreRoot {
  /** Opens the present store, and creates it if there is none. Its journal is synced before this resolves. */
  open(): Promise<Store>;
  /**
   * Creates a new, empty and incomplete store with its own storeId beside the present one. After a crash,
   * `open` returns the present one and deletes the incomplete one.
   */
  begin(origin: JournalOrigin, pairId: PairId): Promise<Store>;
  /**
   * Replaces the present store with `next`, which must be complete and synced, in one step. Durable when it
   * resolves. The old store is closed. It is deleted, or set aside for operators if `keep` gives a reason.
   */
  swap(previous: Store, next: Store, keep: string | null): Promise<void>;
  /** Deletes a store created by `begin` that is not needed any more. */
  abandon(next: Store): Promise<void>;
}
