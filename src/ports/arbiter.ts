/**
 * The arbiter: access to the lock file on the share, and to the record beside it. The implementation is a child
 * process, so that the broker keeps running if the share hangs. Source: PROTOCOL.md §2 Write and Keeper.
 */
import type { ServerName } from '../base/index.ts';
import type {
  ArbitrationRecord,
  Epoch,
  Hold,
  JournalEnd,
  KnownBlock,
  RecordDraft,
  ShareReading,
  Stamp,
  Version,
} from '../core/pair/index.ts';

export type ReadOutcome = Readonly<
  /**
   * `unwritable`: why this server could not write to the share, as far as that can be found out without
   * writing; absent if it could. `reliefObstacle`: the same for locking the relief file of `follows`. `isSlow`: the
   * probes of this hold take too long for rule Write.
   */
  | { kind: 'read'; reading: ShareReading; unwritable?: string; reliefObstacle?: string; isSlow?: boolean }
  | { kind: 'unreachable'; why: string }
>;

export type LockOutcome = Readonly<
  /** `reading` was read after the lock was taken, under this hold. `reliefFile`: the hold has started on this file. */
  | { kind: 'held'; hold: Hold; reading: ShareReading; reliefFile?: string }
  /** Another process has the lock. `holder` comes from the mark, so it may be out of date. */
  | { kind: 'refused'; holder: ServerName | 'unknown' }
  /** The share, the lock file or the keeper failed. The lock is not held. */
  | { kind: 'unreachable'; why: string }
>;

export type WriteOutcome = Readonly<
  | { kind: 'written'; record: ArbitrationRecord }
  /** Nothing of `draft` was or will be written. `reading` is the present content. */
  | { kind: 'movedOn'; reading: ShareReading }
  /** The write may have happened, may still happen, or may never happen. The lock is lost. */
  | { kind: 'unresolved'; why: string }
>;

export type WriteRequest = Readonly<{
  hold: Hold;
  /** The version that this write replaces; 0 if there is no record. */
  replaces: Version;
  draft: RecordDraft;
  /**
   * The new version must also be above this one: `recordSeen` after the record was lost, or 1000 more under
   * Force.
   */
  above: Version;
  /** The write replaces a damaged record: by Force, or by Refill at a witness. Damaged blocks are moved aside first. */
  repairs: boolean;
}>;

export type ArbiterEvents = Readonly<{
  /** The lock was held but was lost, or can't be confirmed any more. Called once for each hold. */
  lockLost: (why: string) => void;
  /** The hold has moved from a relief file to the lock file, and continues. */
  lockMoved: () => void;
}>;

/**
 * Every call settles within `keeperTimeout`, whatever the share does. Calls are executed one at a time, in
 * order.
 */
export interface Arbiter {
  /**
   * Reads both blocks and the mark afresh, without taking the lock. `follows`: this server is the passive of
   * this epoch, so its relief file is created if it is missing (rule Relief). `known`: this server's block
   * is first renewed with this, if it needs that (rule Renew).
   */
  read(follows?: Epoch, known?: KnownBlock): Promise<ReadOutcome>;
  /**
   * Takes the lock, then reads. If another process has it, retries until `timeoutMs` have passed. Safe to repeat: if
   * the lock is already held, returns the same hold with a new reading. `relief`: if the lock file is refused, takes
   * the relief file of this epoch instead, if there is one. `known`: as in `read`.
   */
  lock(timeoutMs: number, relief?: Epoch, known?: KnownBlock): Promise<LockOutcome>;
  /** Executes rule Write. The record is durable on the share if the result is `written`. */
  write(request: WriteRequest): Promise<WriteOutcome>;
  /** Releases the lock. Has no effect if it isn't held. `lockLost` is not called. */
  release(): Promise<void>;
  /** Sets the committed stamp, which the mark follows promptly. Nothing waits for that. */
  committed(stamp: Stamp): void;
  /**
   * Makes the keeper release the lock and exit. Call nothing after this. `end`: if this server holds the lock
   * and is the only one that the record names, this is left on the share first (rule Stop). The result is the
   * same if that fails.
   */
  close(end?: JournalEnd): Promise<void>;
}
