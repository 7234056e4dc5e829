/** The invariants: what must hold in every world. Each has its own file. */
import { acknowledgedEntries } from './no-two-entries-are-acknowledged-at-one-position.ts';
import { appliedEntries } from './nothing-is-applied-that-was-not-committed.ts';
import { safeTruncation } from './nothing-applied-is-ever-cut.ts';
import { activeServerInRecord } from './who-is-not-in-the-record-never-commits-alone.ts';
import { claimableStore } from './a-store-that-may-claim-holds-everything-acknowledged.ts';
import type { Invariant } from './invariant.ts';

export { protectedPair } from './an-active-and-its-passive-are-both-in-the-record.ts';
export { commitsAlone } from './commits-alone.ts';
export { noSplitBrain } from './no-two-servers-can-commit.ts';
export type { Invariant, InvariantInput } from './invariant.ts';

export const invariants: readonly Invariant[] = [
  claimableStore,
  acknowledgedEntries,
  safeTruncation,
  appliedEntries,
  activeServerInRecord,
];
