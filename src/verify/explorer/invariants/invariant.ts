/**
 * An invariant must hold in every world that can be reached. It is checked for each server, with that
 * server's data and the data that is visible to all.
 */
import type { ServerName } from '../../../base/index.ts';
import type { BoundCounters, Server, Share } from '../world/world.ts';

export type InvariantInput = Readonly<{ me: ServerName; own: Server; share: Share; counters: BoundCounters }>;

export type Invariant = Readonly<{
  statement: string;
  /** Returns null if the invariant holds. Otherwise describes the violation for people. */
  broken: (input: InvariantInput) => string | null;
}>;
