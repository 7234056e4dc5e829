/** What a server knows about damage in its store. Source: PROTOCOL.md §2 Repair. */
import type { Damage } from '../base/index.ts';
import type { Accuracy } from '../core/broker/index.ts';
import type { Seq, Stamp } from '../core/pair/index.ts';

/** A short part of a check. `bytes`: its cost, for the rate. Nothing is held between two steps. */
export type CheckStep = Readonly<{ bytes: number; damage: readonly Damage[] }>;

/** A committed entry that a bug keeps this server from applying. Source: PROTOCOL.md §2 Halt. */
export type FailedEntry = Readonly<{
  seq: Seq;
  /** Of the operation in that entry, from 0. */
  position: number;
  /** The last entry that was known to be committed. */
  committed: Stamp;
  /** Its type; null if it could not be read. */
  operation: string | null;
  /** The sender, which only the active server may have known. */
  client: string | null;
  why: string;
}>;

/** Times are those of the wall clock, in milliseconds. */
export type IntegrityRecord = Readonly<{
  /** When a check last found the store whole. */
  wholeAt: number | null;
  damage: readonly Damage[];
  accuracy: Accuracy;
  /** The other store was damaged at the same time, so a repair sets this one aside instead of deleting it. */
  isKept: boolean;
  /** When a full synchronisation has lately replaced a damaged store on this disk. */
  repairs: readonly number[];
  failedEntry?: FailedEntry | undefined;
}>;

export const UNCHECKED: IntegrityRecord = {
  wholeAt: null,
  damage: [],
  accuracy: 'exact',
  isKept: false,
  repairs: [],
};
