/**
 * Reactions during a claim: asking for the lock, deciding under it, and becoming active. Source: PROTOCOL.md §2
 * Claim, Consent, None, Force; §3.
 */
import { required } from '../../base/index.ts';
import { mayClaim, claimDraft } from './claim.ts';
import { isStillCleared } from './clear.ts';
import { mayKeep, withPeer } from './consent.ts';
import type { FactOf, PairEffect } from './facts.ts';
import { seenEpoch } from './fence.ts';
import { forceClaim } from './force.ts';
import { isJoinable, type PairContext } from './context.ts';
import { claimBasis, withRecordSeen, whyNoSubstitute, whyNotWithoutMark } from './none.ts';
import { highestEpoch } from './reactions-peer.ts';
import type { Reaction } from './machine-setup.ts';
import { version, type ArbitrationRecord } from './model.ts';

/** A server that may take the relief file waits only for a connected peer, which is releasing its lock. */
export const takeLockEffect = ({ relief, met }: PairContext, isPatient: boolean): PairEffect =>
  relief?.step === 'allowed'
    ? { type: 'takeLock', isPatient: isPatient && met !== null, relief: relief.epoch }
    : { type: 'takeLock', isPatient };

type ClaimDecision = Readonly<{ kind: 'claim'; write: PairEffect } | { kind: 'mayNot'; why: string }>;

/**
 * Decides under the lock, with R read after taking it, whether to claim or to release the lock (rules Claim,
 * Consent, None, Force).
 */
export function claimDecision(context: PairContext, fact: FactOf<'lockTaken'>): ClaimDecision {
  const { me, force } = context;
  const { hold, reading, store } = fact;
  const ids = required(context.ids, 'the numbers drawn for the claim');
  const seen = highestEpoch(context.seen, seenEpoch(store));
  if (force !== null) {
    const { draft, replaces, above } = forceClaim(me, store, { reading, seen, ids, request: force });
    return {
      kind: 'claim',
      write: { type: 'writeRecord', purpose: 'claim', hold, replaces, draft, above, repairs: true },
    };
  }
  const base = claimBasis(store, reading, context.met?.theirs.store ?? null, {
    me,
    mayFoundAlone: context.mayFoundAlone,
  });
  if (base.kind === 'nothing') return { kind: 'mayNot', why: base.why };
  const record = base.kind === 'record' ? base.record : null;
  const cleared = base.kind === 'found' && reading.kind === 'record' ? reading : null;
  if (cleared !== null && !isStillCleared(context.met?.theirs))
    return { kind: 'mayNot', why: 'the other server has used its store since it was cleared' };
  let keepsPeer = false;
  if (record !== null) {
    // The mark was written under R, so it says nothing about a substitute for R.
    const isR = reading.kind === 'record' && reading.record === record;
    const [mark, left] = isR ? [reading.mark, reading.left ?? null] : [null, null];
    const refusal = mayClaim(me, isR ? store : withRecordSeen(store, record), record, mark, left);
    if (refusal !== null) return { kind: 'mayNot', why: refusal };
    const peer = context.met?.theirs ?? null;
    const doubt = !isR
      ? whyNoSubstitute(store, { record, replaces: base.replaces }, peer)
      : reading.isMarkUnreadable === true
        ? whyNotWithoutMark(store, record, peer)
        : null;
    if (doubt !== null) return { kind: 'mayNot', why: doubt };
    keepsPeer = isR && isJoinable(context) && mayKeep(me, record, reading.mark, peer);
  }
  const keepsLockId = base.kind === 'record' && base.keepsLockId;
  // The mark and the relief files of a previous pair must stay below the epoch of the new one.
  const previous = base.kind === 'found' ? [cleared?.record.epoch, reading.mark?.stamp.epoch] : [];
  const alone = claimDraft(me, store, { record, keepsLockId, seen: highestEpoch(seen, ...previous), ids });
  const draft = record !== null && keepsPeer ? withPeer(alone, me, record) : alone;
  const above = version(Math.max(record?.version ?? 0, store.recordSeen?.version ?? 0));
  return {
    kind: 'claim',
    write: {
      type: 'writeRecord',
      purpose: 'claim',
      hold,
      replaces: base.replaces,
      draft,
      above,
      repairs: false,
    },
  };
}

/**
 * Decides without the lock whether it makes sense to try for it. A server that knows it isn't named in R
 * doesn't try (rule Claim; REASONS.md B1).
 */
export function whyNotTryLock(context: PairContext, { reading, store }: FactOf<'shareRead'>): string | null {
  const base = claimBasis(store, reading, null, {
    me: context.me,
    mayFoundAlone: context.mayFoundAlone,
  });
  if (base.kind === 'nothing') return base.why;
  if (base.kind === 'found') return null;
  const left = reading.kind === 'record' ? (reading.left ?? null) : null;
  return mayClaim(context.me, store, base.record, null, left);
}

export const claimWritten = (record: ArbitrationRecord): Reaction => ({
  update: {
    confirmed: record,
    attempted: [],
    claim: { epoch: record.epoch, claimId: record.claimId },
    saving: record,
    seen: record.epoch,
    force: null,
  },
});

/**
 * Returns the effect that takes the lock if it was lost in a step that does not try to get it back. Otherwise the
 * server would continue without it, and would never notice a record that is gone (REASONS.md N11).
 */
export const reacquireLockEffects = (context: PairContext): readonly PairEffect[] =>
  context.hold === null ? [takeLockEffect(context, false)] : [];

/** Becomes active, because the claim's first entry is durable. */
export function becomeActive(context: PairContext, why: string): Reaction {
  const claim = required(context.claim, 'the claim just written');
  const confirmed = required(context.confirmed, 'the record just written');
  return {
    update: {
      why,
      wasPassive: false,
      isFresh: false,
      handsOver: false,
      mayFoundAlone: false,
      passiveRun: null,
      sessionNumber: 0,
    },
    effects: [
      { type: 'require', confirmed: confirmed.inSync, attempted: [] },
      { type: 'serve', ...claim },
      ...reacquireLockEffects(context),
    ],
  };
}
