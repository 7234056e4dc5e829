/** Otherwise clients could wait through one session after the other. Source: PROTOCOL.md §2 Progress; REASONS.md P1. */
import type { Invariant } from './invariant.ts';

export const overduePeer: Invariant = {
  statement: 'a standby that was too slow gets no session until the shrink is written',
  broken: ({ me, own: { replication } }) =>
    replication.pipeline?.isOverdue === true && replication.sender !== null
      ? `the ${me} waits again for a peer that was too slow`
      : null,
};
