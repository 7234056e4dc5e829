/**
 * Rule Grow: names a joiner in the record once it has caught up and proven that it sees the same share.
 * state-active-sync.ts determines when this happens. Source: PROTOCOL.md §2 Grow; REASONS.md A4, A8, C8.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { isCloneOfHolder } from './clone.ts';
import type { ShareView } from './frames.ts';
import type { ArbitrationRecord, RecordDraft, Stamp, StoreId } from './model.ts';

/** What the joiner reports about itself in this session. */
export type JoinerProof = Readonly<{
  storeId: StoreId;
  isComplete: boolean;
  durable: Stamp;
  share: ShareView;
}>;

/** Returns null if the proof is sufficient; otherwise the reason, for the log. */
export function whyProofFails(record: ArbitrationRecord, proof: JoinerProof): string | null {
  if (!proof.isComplete) return 'its store is not complete';
  if (isCloneOfHolder(proof.storeId, record)) return 'its store is a clone of this one';
  switch (proof.share.kind) {
    case 'unreachable':
      return "it can't reach the share";
    case 'none':
      return 'its lock file has no record, so it uses a different share';
    case 'damaged':
      return 'a block on its share is damaged';
    case 'record':
      if (proof.share.lockId !== record.lockId) return 'it uses a different share (the lock file differs)';
      if (proof.share.version !== record.version) return 'it reads a different version of the record';
      return null;
  }
}

/** Drafts the record that names both servers. The floors are what each store had durable at this time. */
export function growDraft(
  record: ArbitrationRecord,
  me: ServerName,
  own: Readonly<{ storeId: StoreId; stamp: Stamp }>,
  joiner: Readonly<{ storeId: StoreId; stamp: Stamp }>,
): RecordDraft {
  const { version: _replaced, ...rest } = record;
  return {
    ...rest,
    holder: me,
    inSync: { [me]: own.storeId, [otherServer(me)]: joiner.storeId },
    floor: { [own.storeId]: own.stamp, [joiner.storeId]: joiner.stamp },
  };
}
