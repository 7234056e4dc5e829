/** The model of PROTOCOL.md §1 as types: stores, stamps, the record. This file contains only types and values. */
import { assert, type Branded, type ServerName, type StateName } from '../../base/index.ts';

export type StoreId = Branded<string, 'StoreId'>;
export type PairId = Branded<string, 'PairId'>;
export type LockId = Branded<string, 'LockId'>;
export type ClaimId = Branded<string, 'ClaimId'>;
/** Identifies one run of a server process. Generated when it starts. Source: PROTOCOL.md §2 Resume. */
export type Incarnation = Branded<string, 'Incarnation'>;

/** The number of a claim. 0 before the first claim ever. */
export type Epoch = Branded<number, 'Epoch'>;
/** The position of an entry in the journal, from 1 without gaps. 0 before the first entry. */
export type Seq = Branded<number, 'Seq'>;
/** The number of a record write: odd for the primary, even for the secondary. 0 if there is no record yet. */
export type Version = Branded<number, 'Version'>;
/**
 * One successful attempt to take the lock. A record may only be written under the same hold under which it was
 * read.
 */
export type Hold = Branded<number, 'Hold'>;

const nonNegativeInteger = (value: number): number => {
  assert(Number.isSafeInteger(value) && value >= 0, `not a whole number: ${value}`);
  return value;
};
export const epoch = (value: number): Epoch => nonNegativeInteger(value) as Epoch;
export const seq = (value: number): Seq => nonNegativeInteger(value) as Seq;
export const version = (value: number): Version => nonNegativeInteger(value) as Version;
export const hold = (value: number): Hold => nonNegativeInteger(value) as Hold;
export const storeId = (value: string): StoreId => value as StoreId;
export const pairId = (value: string): PairId => value as PairId;
export const lockId = (value: string): LockId => value as LockId;
export const claimId = (value: string): ClaimId => value as ClaimId;
export const incarnation = (value: string): Incarnation => value as Incarnation;

/** `(epoch, seq)` of the last entry in a journal. Operators know it as the repository timestamp. */
export type Stamp = Readonly<{ epoch: Epoch; seq: Seq }>;
export const noStamp: Stamp = { epoch: epoch(0), seq: seq(0) };
export const isNewer = (a: Stamp, b: Stamp): boolean =>
  a.epoch > b.epoch || (a.epoch === b.epoch && a.seq > b.seq);
export const stampText = (stamp: Stamp): string => `${stamp.epoch}/${stamp.seq}`;

/**
 * The stores that must have an entry before it is committed. A server without a store here is not in sync.
 */
export type InSync = Readonly<Partial<Record<ServerName, StoreId>>>;

/**
 * Who forced a claim, when (for display) and why. This stays in the record permanently. Source: PROTOCOL.md §2
 * Force.
 */
export type Forced = Readonly<{ by: string; why: string; at: string; epoch: Epoch }>;

/** R. Source: PROTOCOL.md §1. */
export type ArbitrationRecord = Readonly<{
  pairId: PairId;
  lockId: LockId;
  version: Version;
  epoch: Epoch;
  claimId: ClaimId;
  holder: ServerName;
  inSync: InSync;
  /** For each storeId, the stamp below which that store must not claim. */
  floor: Readonly<Record<string, Stamp>>;
  forced: readonly Forced[];
}>;

/** A record that has no version yet, because it has not been written. */
export type RecordDraft = Omit<ArbitrationRecord, 'version'>;

/**
 * The contents of `lock.lck`, written by the probe: the holder, its committed stamp, and the time for display.
 */
export type Mark = Readonly<{ holder: ServerName; stamp: Stamp; at: string }>;

/**
 * The end of a journal, with the last entries that contain nothing for clients. Source: PROTOCOL.md §2 Stop.
 */
export type JournalEnd = Readonly<{
  last: Stamp;
  /** The running checksum after the last entry, which identifies the whole journal. */
  chain: number;
  /** Complete entries as in the journal, in base64. */
  entries: string;
  /** The entry before the first of them. */
  after: Stamp;
}>;

/** Both blocks, as just read. Source: PROTOCOL.md §1, `readShare` in record.ts. */
export type ShareReading = Readonly<
  | {
      kind: 'record';
      record: ArbitrationRecord;
      /**
       * True if both copies of its block contain the record. Only then may it be saved as `recordSeen`.
       * Source: REASONS.md W4.
       */
      isSettled: boolean;
      mark: Mark | null;
      /** The disk can't read a lock file, so `mark` may be too low (REASONS.md R4). */
      isMarkUnreadable?: true;
      /** What the holder left when it stopped, for a server that the record does not name (rule Stop). */
      left?: JournalEnd;
      /** The highest announced number, if it is above the record's version: a write has begun (rule Relief). */
      announced?: Version;
    }
  | { kind: 'none'; mark: Mark | null }
  | { kind: 'damaged'; blocks: readonly ServerName[]; mark: Mark | null }
>;

/** A line of the epoch table: where an epoch starts in the journal. */
export type EpochStart = Readonly<{ epoch: Epoch; claimId: ClaimId; firstSeq: Seq }>;

/** What a server's own store contains, as needed by the rules. Source: PROTOCOL.md §1. */
export type StoreView = Readonly<{
  storeId: StoreId;
  /** Null for a virgin store, which has never claimed or joined. */
  pairId: PairId | null;
  /** False during the installation of a full synchronisation. */
  isComplete: boolean;
  recordSeen: ArbitrationRecord | null;
  stamp: Stamp;
  /** Newest epoch last. The table is kept when the journal is compacted. */
  epochs: readonly EpochStart[];
  /** The pair of which an operator has cleared this store, while it is virgin (rule Clear). */
  clearedOf?: PairId;
  /** The entry that this server can't apply (rule Halt). The store then counts as not complete. */
  failedSeq?: Seq;
}>;

export const serves = (state: StateName): boolean =>
  state === 'ACTIVE' || state === 'ACTIVE_SYNC' || state === 'STANDALONE';

/** A replication session. Frames from other sessions are dropped. Source: PROTOCOL.md §2 Fence. */
export type ReplicationSession = Readonly<{ epoch: Epoch; claimId: ClaimId; number: number }>;
export const sameSession = (a: ReplicationSession | null, b: ReplicationSession | null): boolean =>
  a !== null && b !== null && a.epoch === b.epoch && a.claimId === b.claimId && a.number === b.number;
