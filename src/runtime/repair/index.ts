/** Reacts to damage in this server's store. Source: PROTOCOL.md §2 Repair. */
export { StoreRepair, type StoreEvent } from './store-repair.ts';
