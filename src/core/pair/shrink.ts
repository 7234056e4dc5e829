/**
 * Rule Shrink: drafts the record with which an active server that has lost its peer continues alone. All
 * answers are held back until the record is *written*. shrink-steps.ts determines when that happens. Source:
 * PROTOCOL.md §2 Shrink; REASONS.md A4, B4.
 */
import type { ServerName } from '../../base/index.ts';
import type { ArbitrationRecord, RecordDraft, Stamp, StoreId } from './model.ts';

/**
 * `record`: the last one that this server has written, or its own unresolved attempt read back. The claim
 * stays the same.
 */
export function shrinkDraft(
  record: ArbitrationRecord,
  me: ServerName,
  own: Readonly<{ storeId: StoreId; stamp: Stamp }>,
): RecordDraft {
  const { version: _replaced, ...rest } = record;
  return { ...rest, holder: me, inSync: { [me]: own.storeId }, floor: { [own.storeId]: own.stamp } };
}
