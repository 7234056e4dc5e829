/** Keeps the two stores in sync: claims, sessions and checkpoints. */
export { Replication, type ReplicationDeps } from './replication.ts';
export { type Replica } from './replica.ts';
export { DISK_RESERVE, type DiskReserve } from './disk-space-monitor.ts';
export type { UpgradePeer } from './formats-in-use.ts';
export type { CopyObstacle } from './copy-attempts.ts';
export { CHECK_RESULTS, StoreCheck } from './store-check.ts';
export { copyBefore, entriesAfter } from './store-copy.ts';
export { appliedEntries, offeredJournal } from './applied-entries.ts';
