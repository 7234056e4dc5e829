/**
 * There is no split brain: two servers may both consider themselves active, but they can never both commit without
 * the other's consent. Source: PROTOCOL.md §2 Ack; REASONS.md C4.
 */
import type { Server } from '../world/world.ts';
import { commitsAlone } from './commits-alone.ts';

/** This involves both servers, so checking one of them is enough. */
export const noSplitBrain = {
  statement: 'no two servers can commit without each other',
  broken: (primary: Server, secondary: Server): string | null =>
    commitsAlone(primary) && commitsAlone(secondary)
      ? 'both servers are active, and each requires only its own store'
      : null,
};
