/**
 * Acknowledged entries stay at their position of the journal permanently. Source: PROTOCOL.md §1 (journal), §2 Ack;
 * REASONS.md A7.
 */
import type { Invariant } from './invariant.ts';

export const acknowledgedEntries: Invariant = {
  statement: 'no two different entries are acknowledged at one position',
  broken: ({ counters }) =>
    counters.isContradicted
      ? `an entry was committed at a position where [${counters.committed.trim()}] has a different one`
      : null,
};
