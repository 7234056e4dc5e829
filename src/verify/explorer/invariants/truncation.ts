/**
 * Truncation never removes an applied entry: a follower is not cut back to a point before its state. Source:
 * PROTOCOL.md §2 Tail; REASONS.md A11.
 */
import type { Invariant } from './invariant.ts';

export const safeTruncation: Invariant = {
  statement: 'nothing applied is ever cut',
  broken: ({ counters }) =>
    counters.isAppliedCut
      ? 'a follower would have to cut entries that it has applied, or the journals have diverged'
      : null,
};
