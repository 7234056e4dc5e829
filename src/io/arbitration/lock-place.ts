/**
 * The keeper's interface to the backend that stores the lock, the record and the mark. The keeper makes one call at
 * a time and limits how long it waits for each. A call that fails rejects.
 * Source: PROTOCOL.md §2 Write, Keeper.
 */
import type { Epoch, Hold, JournalEnd, ServerName, ShareReading, Stamp } from '../../core/pair/index.ts';
import type { LockOutcome, WriteOutcome, WriteRequest } from '../../ports/index.ts';
import type { ArbitrationFault } from './faults.ts';

/** The keeper's functions that a backend may call. */
export type PlaceKeeper = Readonly<{
  /** The current hold; null if there is none. */
  hold: () => Hold | null;
  /** True once the keeper has given up. Nothing more may be written then. */
  isOver: () => boolean;
  /** The newest committed stamp that the server has reported. */
  committed: () => Stamp;
  /** Reports the lock as lost, and ends the keeper. */
  lose: (why: string) => void;
  /** Writes a warning to the server's log. */
  remark: (code: ArbitrationFault, text: string) => void;
  /** Reports how long a request has taken. */
  took: (ms: number) => void;
  /** The hold has moved from a relief file to the lock file. */
  moved: () => void;
}>;

/** `unwritable`: why this server could not write there; null if it could. */
export type Look = Readonly<{ reading: ShareReading; unwritable: string | null }>;

/** The outcome of one attempt to take the lock. The keeper adds the number of the hold. */
export type Attempt =
  Omit<Extract<LockOutcome, { kind: 'held' }>, 'hold'> | Extract<LockOutcome, { kind: 'refused' }>;

export interface LockPlace {
  /** Does what must precede an attempt to take the lock. Safe to repeat. */
  prepare(): Promise<void>;
  /**
   * Checks the health of the share or the witness, and reads it. `follows`, and `relief` below: as in the port
   * `Arbiter`.
   */
  look(follows?: Epoch): Promise<Look>;
  reading(): Promise<ShareReading>;
  /** Tries once. On success, the returned reading was taken under the lock. */
  tryLock(relief?: Epoch): Promise<Attempt>;
  /** Executes rule Write. A rejection means that the write is unresolved. */
  write(request: WriteRequest): Promise<WriteOutcome>;
  /** Writes the mark. Rejects if the lock is in doubt. */
  probe(committed: Stamp): Promise<void>;
  /** Leaves the note of rule Stop, if the record allows one. */
  leaveEnd(end: JournalEnd): Promise<void>;
  /** The server that the record names as its holder; null if there is no record. */
  recordHolder(): Promise<ServerName | null>;
  /** Releases the lock. Has no effect if it isn't held. */
  letGo(): Promise<void>;
  /** Releases the lock synchronously, for a process that is about to end. */
  abandon(): void;
  /** Describes an error of any call for operators. */
  sentence(error: unknown): string;
  /** The message for a call that has not settled after `ms`. */
  silence(ms: number): string;
}
