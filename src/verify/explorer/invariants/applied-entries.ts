/**
 * On both servers, all applied entries are committed. Source: PROTOCOL.md §1 (state: uncommitted entries never
 * touch it).
 */
import { firstOf } from '../world/journal.ts';
import type { Invariant } from './invariant.ts';

export const appliedEntries: Invariant = {
  statement: 'nothing is applied that was not committed',
  broken: ({ me, own: { store }, counters }) => {
    const applied = firstOf(store.journal, store.applied);
    return counters.committed.startsWith(applied)
      ? null
      : `the ${me} has applied [${applied.trim()}], committed is [${counters.committed.trim()}]`;
  },
};
