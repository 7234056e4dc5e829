/**
 * The messages between a keeper and a witness, and the data that a witness stores. This file contains only types
 * and values. Source: PROTOCOL.md §2 Write, Keeper.
 */
import type { ServerName } from '../../base/index.ts';
import type {
  ArbitrationRecord,
  JournalEnd,
  Mark,
  RecordDraft,
  ShareReading,
  Version,
} from '../pair/index.ts';

/** Increases when a request or a response is added. Each side reports the number that it knows in its greeting. */
export const WITNESS_KNOWS = 1;

/** `hold`: the witness's number of a hold. It counts only together with the run that got it. */
export type WitnessRequest = Readonly<
  /** `run`: identifies one keeper process. Ends the previous connection of that run. */
  | { type: 'hello'; pair: string; server: ServerName; run: string; knows: number }
  | { type: 'read' }
  /** `forMs`: how long the hold lasts without a beat. */
  | { type: 'hold'; forMs: number }
  /** `version`: the newest that the keeper has seen under this hold. */
  | { type: 'beat'; hold: number; version: Version; mark: Mark }
  | { type: 'set'; hold: number; replaces: Version; draft: RecordDraft; above: Version; repairs: boolean }
  /** Leaves the note of rule Stop, if the record allows one. */
  | { type: 'leave'; hold: number; end: JournalEnd }
  | { type: 'release'; hold: number }
>;

export type WitnessResponse = Readonly<
  | { type: 'welcome'; knows: number }
  /** `unwritable`: why the witness could not store its last change. */
  | { type: 'read'; reading: ShareReading; holder: ServerName | null; unwritable?: string }
  | { type: 'held'; hold: number; reading: ShareReading }
  | { type: 'refused'; holder: ServerName }
  /** Answers `beat`, `leave` and `release`. */
  | { type: 'done' }
  | { type: 'written'; record: ArbitrationRecord }
  | { type: 'moved'; reading: ShareReading }
  /** The hold is over, and nothing was done. `forgotten`: the witness's record is older than the keeper's. */
  | { type: 'lost'; why: 'over' | 'forgotten' }
  /** The witness does not know the request, or could not store its result. A `set` is then unresolved. */
  | { type: 'failed'; why: string }
>;

export type StoredHold = Readonly<{ server: ServerName; run: string; forMs: number }>;

/** Everything that a witness keeps on disk for one pair. It is always stored as a whole. */
export type StoredPairState = Readonly<{
  /** `damaged`: the witness found no good copy. Only Refill and Force replace that. */
  record: ArbitrationRecord | 'damaged' | null;
  /** The note of rule Stop. It goes with the record under which it was left. */
  left: JournalEnd | null;
  mark: Mark | null;
  /** The number of the newest hold; 0 before the first. */
  holds: number;
  /** The newest hold, unless it is over. */
  hold: StoredHold | null;
}>;

export const nothingStored: StoredPairState = { record: null, left: null, mark: null, holds: 0, hold: null };
export const damagedStored: StoredPairState = { ...nothingStored, record: 'damaged' };
