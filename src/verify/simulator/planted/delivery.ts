/** A bug in delivery, between replication and the clients' connections. Source: src/runtime/server/server-core.ts. */
import type { Plant } from '../pair/plant.ts';

/** The connections are not told that an entry was applied. */
export const appliedUntold = (): Plant => ({
  opened: ({ connections }) => {
    connections.applied = () => undefined;
  },
});
