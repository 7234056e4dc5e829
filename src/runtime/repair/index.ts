/** Reacts to damage in this server's store. Source: PROTOCOL.md §2 Repair. */
export { StoreRepair } from './store-repair.ts';
export type { CopiesRpc } from './peer-copies.ts';
