/**
 * Detects two stores with the same id, for example after one machine was created from an image of the other.
 * They never count as two. Otherwise an acknowledgement would need only one disk. Source: PROTOCOL.md §2
 * Grow, Consent; REASONS.md A14.
 */
import type { ArbitrationRecord, StoreId } from './model.ts';

/** Returns true if the store has the id of the store that is active by this record. */
export const isCloneOfHolder = (store: StoreId, { inSync, holder }: ArbitrationRecord): boolean =>
  inSync[holder] === store;

/**
 * Returns true if the record names the same store for both servers. Only the first release writes such
 * records.
 */
export const namesOneTwice = ({ inSync }: ArbitrationRecord): boolean =>
  inSync.primary !== undefined && inSync.primary === inSync.secondary;
