/**
 * Rule Repair: decides when a damaged store is replaced by a full synchronisation, and when damaged messages are given
 * up. No claim depends on it. Source: PROTOCOL.md §2 Repair.
 */
import { NEEDED_ALONE, type UnmetNeed } from './health.ts';
import type { StoreView } from './model.ts';

/** `canFollow`: the store still derives the same state from the same entries. */
export type StoreCondition = Readonly<{ isDamaged: boolean; canFollow: boolean }>;

export const reportsDamage = (lacks: readonly UnmetNeed[]): boolean =>
  lacks.some(({ need }) => need === 'integrity');

/** Reported beside the needs that are met: a check that began after the peer's report of damage found this store whole. */
export const FOUND_WHOLE = 'found whole';

/** Returns true if a damaged active server may hand over to this standby. */
export const isGoodCopy = (lacks: readonly UnmetNeed[], has: readonly string[]): boolean =>
  !reportsDamage(lacks) && has.includes(FOUND_WHOLE);

/**
 * Returns true if a follower must ask for a full synchronisation. If it can, it stays in sync with an active server
 * that is damaged too, or that could not continue alone, and until a copy can succeed (`mayCopy`).
 */
export const needsRepair = (
  { isDamaged, canFollow }: StoreCondition,
  mayCopy: boolean,
  activeLacks: readonly UnmetNeed[],
): boolean =>
  !canFollow ||
  (isDamaged &&
    mayCopy &&
    !reportsDamage(activeLacks) &&
    !activeLacks.some(({ need }) => NEEDED_ALONE.includes(need)));

/** Returns false only for an empty store. One that is not complete may have lost its journal and kept its state. */
export const mayHaveMessages = ({ isComplete, stamp }: StoreView): boolean => !isComplete || stamp.seq > 0;
