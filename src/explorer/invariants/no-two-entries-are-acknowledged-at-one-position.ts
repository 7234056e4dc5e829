/**
 * Acknowledged entries stay at their position of the journal permanently. Source: PROTOCOL.md §1 (journal), §2 Ack;
 * REASONS.md A7.
 */
import type { Invariant } from './invariant.ts';

export const noTwoEntriesAreAcknowledgedAtOnePosition: Invariant = {
  sentence: 'no two different entries are acknowledged at one position',
  broken: ({ ledger }) =>
    ledger.isContradicted
      ? `an entry was committed at a position where [${ledger.committed.trim()}] has a different one`
      : null,
};
