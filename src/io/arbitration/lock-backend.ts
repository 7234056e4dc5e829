/**
 * The keeper's interface to the backend that stores the lock, the record and the mark. The keeper makes one call at
 * a time and limits how long it waits for each. A call that fails rejects.
 * Source: PROTOCOL.md §2 Write, Keeper.
 */
import type { ServerName } from '../../base/index.ts';
import type { Epoch, Hold, JournalEnd, KnownBlock, ShareReading, Stamp } from '../../core/pair/index.ts';
import type { LockOutcome, WriteOutcome, WriteRequest } from '../../ports/index.ts';
import type { WitnessKeys } from '../witness-client/index.ts';
import type { ArbitrationErrorCode } from './errors.ts';

/** The keeper's functions that a backend may call. */
export type BackendCallbacks = Readonly<{
  /** The current hold; null if there is none. */
  hold: () => Hold | null;
  /** True once the keeper has given up. Nothing more may be written then. */
  isStopped: () => boolean;
  /** The newest committed stamp that the server has reported. */
  committed: () => Stamp;
  /** Reports the lock as lost, and ends the keeper. */
  lose: (why: string) => void;
  /** Writes a warning to the server's log. */
  warn: (code: ArbitrationErrorCode, text: string) => void;
  /** Reports how long a request has taken. */
  reportLatency: (ms: number) => void;
  /** The hold has moved from a relief file to the lock file. */
  moved: () => void;
}>;

/** `unwritable`: why this server could not write there; null if it could. */
export type BackendCheck = Readonly<{
  reading: ShareReading;
  unwritable: string | null;
  reliefObstacle?: string;
}>;

/** The outcome of one attempt to take the lock. The keeper adds the number of the hold. */
export type LockAttempt =
  | Omit<Extract<LockOutcome, { kind: 'held' }>, 'hold'>
  | Extract<LockOutcome, { kind: 'refused' }>;

export interface LockBackend {
  /** Does what must precede an attempt to take the lock. Safe to repeat. */
  prepare(): Promise<void>;
  /**
   * Checks the health of the share or the witness, and reads it. `follows`, `known`, and `relief` below: as in the port
   * `Arbiter`.
   */
  checkHealth(follows?: Epoch, known?: KnownBlock): Promise<BackendCheck>;
  /** Rule Renew, which a witness does not need. Returns true if it has written the block. */
  renew?(known: KnownBlock): Promise<boolean>;
  /** Rule Secret, which a share does not need. */
  setKeys?(keys: WitnessKeys): void;
  reading(): Promise<ShareReading>;
  /** Tries once. On success, the returned reading was taken under the lock. */
  tryLock(relief?: Epoch): Promise<LockAttempt>;
  /** Executes rule Write. A rejection means that the write is unresolved. */
  write(request: WriteRequest): Promise<WriteOutcome>;
  /** Writes the mark. Rejects if the lock is in doubt. */
  probe(committed: Stamp): Promise<void>;
  /** Writes the mark without a sync. Unlike the other calls, it may run beside one of them. */
  advanceMark(committed: Stamp): Promise<void>;
  /** Leaves the note of rule Stop, if the record allows one. */
  writeStopNote(end: JournalEnd): Promise<void>;
  /** The server that the record names as its holder; null if there is no record. */
  recordHolder(): Promise<ServerName | null>;
  /** Releases the lock. Has no effect if it isn't held. */
  unlock(): Promise<void>;
  /** Releases the lock synchronously, for a process that is about to end. */
  abandon(): void;
  /** Describes an error of any call for operators. */
  describeError(error: unknown): string;
  /** The message for a call that has not settled after `ms`. */
  describeTimeout(ms: number): string;
}
