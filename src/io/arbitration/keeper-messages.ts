/**
 * Messages between the broker and its keeper: JSON over the pipe that Node opens to a child process. Both
 * ends always belong to the same installation, so the messages have no version.
 * Source: PROTOCOL.md §2 Keeper.
 */
import type { ServerName } from '../../base/index.ts';
import type { Epoch, Hold, JournalEnd, KnownBlock, Stamp } from '../../core/pair/index.ts';
import type { HoldTimes } from '../../core/witness/index.ts';
import type { LockOutcome, ReadOutcome, WriteOutcome, WriteRequest } from '../../ports/index.ts';
import { witnessText, type WitnessAccess, type WitnessKeys } from '../witness-client/index.ts';
import type { ArbitrationErrorCode } from './errors.ts';

export type WitnessLock = Readonly<{ kind: 'witness' }> & WitnessAccess & HoldTimes;

/** Where the lock and the record are. `generation`: that of this machine (rule Replace). */
export type LockSettings = Readonly<{ kind: 'share'; file: string; generation?: number }> | WitnessLock;

/** Names the location of the lock in the log. It contains no key. */
export const lockText = (lock: LockSettings): string =>
  lock.kind === 'share' ? lock.file : `witness ${witnessText(lock)}`;

export type KeeperSettings = Readonly<{
  server: ServerName;
  lock: LockSettings;
  storeDirectory: string;
  /** Milliseconds without a heartbeat after which the keeper releases the lock and exits. */
  keeperTimeout: number;
  /** Milliseconds from one probe to the next. */
  probeInterval: number;
  /** The first hold number of this keeper. No other keeper of this run uses it. */
  firstHold: Hold;
  /** True for the first keeper of a run, which has time to warm up. A replacement has none. */
  rehearses: boolean;
}>;

export type KeeperCall = Readonly<
  | { type: 'read'; follows?: Epoch | undefined; known?: KnownBlock | undefined }
  | { type: 'lock'; patienceMs: number; relief?: Epoch | undefined; known?: KnownBlock | undefined }
  | { type: 'write'; request: WriteRequest }
  | { type: 'release' }
  /** `end`: the end of the journal, which the server leaves in a note on the share (rule Stop). */
  | { type: 'close'; end?: JournalEnd }
>;

export type ToKeeper = Readonly<
  | { type: 'open'; settings: KeeperSettings }
  /** Sent from the broker's own event loop. `committed`: the stamp that the next probe writes as the mark. */
  | { type: 'beat'; committed: Stamp | null }
  /** The mark should follow this commit now. */
  | { type: 'committed'; stamp: Stamp }
  /** The keys for later connections to the witness. */
  | { type: 'keys'; keys: WitnessKeys }
  | { type: 'call'; id: number; call: KeeperCall }
>;

export type KeeperResponse = ReadOutcome | LockOutcome | WriteOutcome | Readonly<{ kind: 'done' }>;

export type FromKeeper = Readonly<
  /** Answers `open` and each heartbeat. */
  | { type: 'beat' }
  | { type: 'answer'; id: number; answer: KeeperResponse }
  /** A line for the log, sent once. */
  | { type: 'remark'; code: ArbitrationErrorCode; text: string }
  /** The keeper's own event loop was late, or the share or the witness has taken this long for a request. */
  | { type: 'paused'; kind: 'keeper' | 'lock'; ms: number }
  /** The hold has moved from a relief file to the lock file. */
  | { type: 'moved' }
  /** Any lock that the keeper held is lost, and the keeper exits. */
  | { type: 'lost'; why: string }
>;

const hasType = (value: unknown): boolean => typeof value === 'object' && value !== null && 'type' in value;

// The casts are safe: the other end is the same program and sends only these messages. Anything else is ignored.
export const readToKeeper = (value: unknown): ToKeeper | null =>
  hasType(value) ? (value as ToKeeper) : null;
export const readFromKeeper = (value: unknown): FromKeeper | null =>
  hasType(value) ? (value as FromKeeper) : null;
