/**
 * Reactions that rewrite the record of this server's own claim, and change the required set with it. Source:
 * PROTOCOL.md §2 Grow, Shrink, Ack; §3.
 */
import { otherServer, required } from '../../base/index.ts';
import type { FactOf, PairEffect } from './facts.ts';
import { growDraft } from './grow.ts';
import type { PairContext } from './context.ts';
import { versionOf } from './record.ts';
import type { Reaction } from './machine-setup.ts';
import { shrinkDraft } from './shrink.ts';
import type { ArbitrationRecord, InSync } from './model.ts';

/** Returns true if any write attempted in this claim names the peer. Only a *written* shrink ends that. */
export function needsPeer(context: PairContext): boolean {
  const peer = otherServer(context.me);
  return [context.confirmed?.inSync ?? {}, ...context.attempted].some(
    (inSync: InSync) => inSync[peer] !== undefined,
  );
}

export const requireEffect = (context: PairContext, attempted: readonly InSync[]): PairEffect => ({
  type: 'require',
  confirmed: required(context.confirmed, 'the record of the claim').inSync,
  attempted,
});

/**
 * Returns true if the record read under the lock belongs to this server's own claim. No other server can have
 * written it. A record that was restored from a copy does not count (REASONS.md N4).
 */
export const isOwnRecord = (
  { claim, confirmed }: PairContext,
  { reading, store }: Pick<FactOf<'lockTaken'>, 'reading' | 'store'>,
): boolean =>
  reading.kind === 'record' &&
  reading.record.claimId === claim?.claimId &&
  reading.record.version >= Math.max(versionOf(confirmed), versionOf(store.recordSeen));

/**
 * Replaces this claim's record, as just read under the lock, with one that names only this server, or both.
 */
export function rewriteRecord(
  context: PairContext,
  fact: FactOf<'lockTaken'>,
  purpose: 'shrink' | 'grow',
): Reaction {
  const { hold, reading, store } = fact;
  if (reading.kind !== 'record') return {};
  const { record } = reading;
  const own = { storeId: store.storeId, stamp: store.stamp };
  const draft =
    purpose === 'shrink' ? shrinkDraft(record, context.me, own) : draftWithJoiner(context, record, own);
  const attempted = [...context.attempted, draft.inSync];
  return {
    update: { hold, attempted },
    effects: [
      requireEffect(context, attempted),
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

function draftWithJoiner(
  context: PairContext,
  record: ArbitrationRecord,
  own: Parameters<typeof growDraft>[2],
): ReturnType<typeof growDraft> {
  const joiner = required(context.joiner, 'the joiner that is level');
  const stamps = required(joiner.stamps, 'the stamps at which the joiner drew level');
  return growDraft(
    record,
    context.me,
    { ...own, stamp: stamps.mine },
    { storeId: joiner.storeId, stamp: stamps.theirs },
  );
}

/**
 * Changes the required set to that of this record, because only *written* confirms a record (rule Ack;
 * REASONS.md W2).
 */
export const confirmRecord = (record: ArbitrationRecord): Reaction => ({
  update: { confirmed: record, attempted: [], saving: record },
  effects: [{ type: 'require', confirmed: record.inSync, attempted: [] }],
});

export const saveRecord = (context: PairContext): Reaction => ({
  effects: [{ type: 'saveRecordSeen', record: required(context.saving, 'the record to be saved') }],
});
