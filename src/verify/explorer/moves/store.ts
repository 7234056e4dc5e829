/** Changes to a server's store. Source: `runtime/replication/replica.ts`, PROTOCOL.md §1, §2 Ack, Tail. */
import { assert } from '../../../base/index.ts';
import type { ArbitrationRecord, PairId } from '../../../core/pair/index.ts';
import type { MoveBuilder } from './move-builder.ts';
import { firstOf, lengthOf } from '../world/journal.ts';

/** Saves a record as the newest seen, if it is newer and belongs to this pair. */
export function sawRecord(move: MoveBuilder, record: ArbitrationRecord): void {
  const { store } = move.own;
  const { pairId, recordSeen, storeId } = store;
  const isOwnPair =
    pairId === null
      ? record.inSync.primary === storeId || record.inSync.secondary === storeId
      : pairId === record.pairId;
  const isNewer = recordSeen?.pairId !== record.pairId || recordSeen.version < record.version;
  if (isOwnPair && isNewer) move.own.store = { ...store, pairId: record.pairId, recordSeen: record };
}

export function joinPair(move: MoveBuilder, pairId: PairId): void {
  const { store } = move.own;
  assert(store.pairId === null || store.pairId === pairId, 'a store of another pair never joins');
  if (store.pairId === null) move.own.store = { ...store, pairId };
}

/** Writes entries, but does not sync them yet. */
export function append(move: MoveBuilder, entries: string): void {
  const { store } = move.own;
  move.own.store = { ...store, journal: store.journal + entries };
}

export function sync(move: MoveBuilder): void {
  const { store } = move.own;
  const durable = lengthOf(store.journal);
  if (store.durable !== durable) move.own.store = { ...store, durable };
}

/**
 * This is durable immediately, because a crash in the middle of a cut leaves the same as one before or after
 * it.
 */
export function cutTo(move: MoveBuilder, journal: string): void {
  const { store } = move.own;
  if (store.journal !== journal) move.own.store = { ...store, journal, durable: lengthOf(journal) };
}

/** Commits and applies everything through `to`. */
export function apply(move: MoveBuilder, to: number): void {
  const { store } = move.own;
  if (to <= store.applied) return;
  assert(to <= lengthOf(store.journal), `commit index ${to} beyond the journal's end`);
  move.own.store = { ...store, applied: to };
}

/** Records what an active server considers committed. No later journal may miss or contradict it. */
export function acknowledge(move: MoveBuilder, to: number): void {
  apply(move, to);
  const { counters } = move;
  const committed = firstOf(move.own.store.journal, to);
  if (counters.committed.startsWith(committed)) return;
  if (committed.startsWith(counters.committed)) move.counters = { ...counters, committed };
  else move.counters = { ...counters, isContradicted: true };
}
