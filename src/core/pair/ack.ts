/**
 * Rule Ack: which entries are committed, so that clients may be answered. Source: PROTOCOL.md §2 Ack;
 * REASONS.md A4, W2.
 */
import { assert } from '../../base/index.ts';
import { seq, type InSync, type Seq, type StoreId } from './model.ts';

/**
 * Returns the stores on which an entry must be durable. These are the stores in the last record that this
 * server has *written* in this claim, and those in every write it has attempted since, because an attempt may
 * have succeeded or may still do so.
 */
export function requiredSet(confirmed: InSync, attempted: readonly InSync[]): ReadonlySet<StoreId> {
  const required = new Set<StoreId>();
  for (const inSync of [confirmed, ...attempted])
    for (const store of [inSync.primary, inSync.secondary]) if (store !== undefined) required.add(store);
  assert(required.size > 0, 'a serving server waits at least for itself');
  return required;
}

/**
 * Returns the newest committed entry.
 *
 * `durable`: for each store, the last entry whose fdatasync has returned, as reported in the current session.
 * A store that has reported nothing counts as 0.
 */
export function committedSeq(durable: ReadonlyMap<StoreId, Seq>, required: ReadonlySet<StoreId>): Seq {
  let committed = Number.MAX_SAFE_INTEGER;
  for (const store of required) committed = Math.min(committed, durable.get(store) ?? 0);
  return seq(committed);
}
