/** The invariants: what must hold in every world. Each has its own file. */
import { acknowledgedEntries } from './acknowledged-entries.ts';
import { appliedEntries } from './applied-entries.ts';
import { safeTruncation } from './truncation.ts';
import { activeServerInRecord } from './active-server.ts';
import { claimableStore } from './claimable-store.ts';
import { overduePeer } from './overdue-peer.ts';
import type { Invariant } from './invariant.ts';

export { protectedPair } from './protected-pair.ts';
export { commitsAlone } from './commits-alone.ts';
export { noSplitBrain } from './split-brain.ts';
export type { InvariantInput } from './invariant.ts';

export const invariants: readonly Invariant[] = [
  claimableStore,
  acknowledgedEntries,
  safeTruncation,
  appliedEntries,
  activeServerInRecord,
  overduePeer,
];
