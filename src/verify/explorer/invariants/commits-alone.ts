/**
 * Checks whether a server commits alone: it is active and may acknowledge without the other one. Source:
 * PROTOCOL.md §2 Ack.
 */
import type { Server } from '../world/world.ts';

export const commitsAlone = ({ pending, store, replication }: Server): boolean =>
  pending.isRunning &&
  replication.pipeline !== null &&
  replication.pipeline.required.every((required) => required === store.storeId);
