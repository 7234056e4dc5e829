/**
 * Reactions that rewrite the record of this server's own claim, and change the required set with it. Source:
 * PROTOCOL.md §2 Grow, Shrink, Ack; §3.
 */
import { present } from '../../base/index.ts';
import type { FactOf, PairOrder } from './facts.ts';
import { growDraft } from './grow.ts';
import type { PairMemory } from './memory.ts';
import { versionOf } from './record.ts';
import type { Doing } from './setup.ts';
import { shrinkDraft } from './shrink.ts';
import { otherServer, type ArbitrationRecord, type InSync } from './words.ts';

/** Returns true if any write attempted in this claim names the peer. Only a *written* shrink ends that. */
export function needsPeer(memory: PairMemory): boolean {
  const peer = otherServer(memory.me);
  return [memory.confirmed?.inSync ?? {}, ...memory.attempted].some(
    (inSync: InSync) => inSync[peer] !== undefined,
  );
}

export const requires = (memory: PairMemory, attempted: readonly InSync[]): PairOrder => ({
  type: 'require',
  confirmed: present(memory.confirmed, 'the record of the claim').inSync,
  attempted,
});

/**
 * Returns true if the record read under the lock belongs to this server's own claim. No other server can have
 * written it. A record that was restored from a copy does not count (REASONS.md N4).
 */
export const isOwn = ({ claim, confirmed }: PairMemory, { reading, store }: FactOf<'lockTaken'>): boolean =>
  reading.kind === 'record' &&
  reading.record.claimId === claim?.claimId &&
  reading.record.version >= Math.max(versionOf(confirmed), versionOf(store.recordSeen));

/**
 * Replaces this claim's record, as just read under the lock, with one that names only this server, or both.
 */
export function rewrites(memory: PairMemory, fact: FactOf<'lockTaken'>, purpose: 'shrink' | 'grow'): Doing {
  const { hold, reading, store } = fact;
  if (reading.kind !== 'record') return {};
  const { record } = reading;
  const own = { storeId: store.storeId, stamp: store.stamp };
  const draft = purpose === 'shrink' ? shrinkDraft(record, memory.me, own) : grown(memory, record, own);
  const attempted = [...memory.attempted, draft.inSync];
  return {
    remember: { hold, attempted },
    orders: [
      requires(memory, attempted),
      {
        type: 'writeRecord',
        purpose,
        hold,
        replaces: record.version,
        draft,
        above: record.version,
        repairs: false,
      },
    ],
  };
}

function grown(
  memory: PairMemory,
  record: ArbitrationRecord,
  own: Parameters<typeof growDraft>[2],
): ReturnType<typeof growDraft> {
  const joiner = present(memory.joiner, 'the joiner that is level');
  const stamps = present(joiner.stamps, 'the stamps at which the joiner drew level');
  return growDraft(
    record,
    memory.me,
    { ...own, stamp: stamps.mine },
    { storeId: joiner.storeId, stamp: stamps.theirs },
  );
}

/**
 * Changes the required set to that of this record, because only *written* confirms a record (rule Ack;
 * REASONS.md W2).
 */
export const confirms = (record: ArbitrationRecord): Doing => ({
  remember: { confirmed: record, attempted: [], saving: record },
  orders: [{ type: 'require', confirmed: record.inSync, attempted: [] }],
});

export const saves = (memory: PairMemory): Doing => ({
  orders: [{ type: 'saveRecordSeen', record: present(memory.saving, 'the record to be saved') }],
});
