/**
 * Reactions during a claim: asking for the lock, deciding under it, and becoming active. Source: PROTOCOL.md §2
 * Claim, Consent, None, Force; §3.
 */
import { present } from '../../base/index.ts';
import { mayClaim, claimDraft } from './claim.ts';
import { mayKeep, withPeer } from './consent.ts';
import type { FactOf, PairOrder } from './facts.ts';
import { seenEpoch } from './fence.ts';
import { forceClaim } from './force.ts';
import { isJoinable, type PairMemory } from './memory.ts';
import { grounds, havingSeen, whyNoStandIn } from './none.ts';
import { highestEpoch } from './reactions-peer.ts';
import type { Doing } from './setup.ts';
import { version, type ArbitrationRecord } from './words.ts';

/** A server that may take the relief file waits only for a connected peer, which is releasing its lock. */
export const asksForLock = ({ relief, met }: PairMemory, isPatient: boolean): PairOrder =>
  relief?.step === 'allowed'
    ? { type: 'takeLock', isPatient: isPatient && met !== null, relief: relief.epoch }
    : { type: 'takeLock', isPatient };

type ClaimDecision = Readonly<{ kind: 'claim'; write: PairOrder } | { kind: 'mayNot'; why: string }>;

/**
 * Decides under the lock, with R read after taking it, whether to claim or to release the lock (rules Claim,
 * Consent, None, Force).
 */
export function claimDecision(memory: PairMemory, fact: FactOf<'lockTaken'>): ClaimDecision {
  const { me, force } = memory;
  const { hold, reading, store } = fact;
  const ids = present(memory.ids, 'the numbers drawn for the claim');
  const seen = highestEpoch(memory.seen, seenEpoch(store));
  if (force !== null) {
    const { draft, replaces, above } = forceClaim(me, store, { reading, seen, ids, word: force });
    return {
      kind: 'claim',
      write: { type: 'writeRecord', purpose: 'claim', hold, replaces, draft, above, repairs: true },
    };
  }
  const base = grounds(store, reading, memory.met?.theirs.store ?? null, {
    me,
    mayFoundAlone: memory.mayFoundAlone,
  });
  if (base.kind === 'nothing') return { kind: 'mayNot', why: base.why };
  const record = base.kind === 'record' ? base.record : null;
  let keepsPeer = false;
  if (record !== null) {
    // The mark was written under R, so it says nothing about a substitute for R.
    const isR = reading.kind === 'record' && reading.record === record;
    const [mark, left] = isR ? [reading.mark, reading.left ?? null] : [null, null];
    const refusal = mayClaim(me, isR ? store : havingSeen(store, record), record, mark, left);
    if (refusal !== null) return { kind: 'mayNot', why: refusal };
    const doubt = isR
      ? null
      : whyNoStandIn(store, { record, replaces: base.replaces }, memory.met?.theirs ?? null);
    if (doubt !== null) return { kind: 'mayNot', why: doubt };
    keepsPeer = isR && isJoinable(memory) && mayKeep(me, record, reading.mark, memory.met?.theirs ?? null);
  }
  const keepsLockId = base.kind === 'record' && base.keepsLockId;
  const alone = claimDraft(me, store, { record, keepsLockId, seen, ids });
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
export function whyNotTry(memory: PairMemory, { reading, store }: FactOf<'shareRead'>): string | null {
  const base = grounds(store, reading, null, {
    me: memory.me,
    mayFoundAlone: memory.mayFoundAlone,
  });
  if (base.kind === 'nothing') return base.why;
  if (base.kind === 'found') return null;
  const left = reading.kind === 'record' ? (reading.left ?? null) : null;
  return mayClaim(memory.me, store, base.record, null, left);
}

export const claimWritten = (record: ArbitrationRecord): Doing => ({
  remember: {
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
export const regainsLock = (memory: PairMemory): readonly PairOrder[] =>
  memory.hold === null ? [asksForLock(memory, false)] : [];

/** Becomes active, because the claim's first entry is durable. */
export function begins(memory: PairMemory, why: string): Doing {
  const claim = present(memory.claim, 'the claim just written');
  const confirmed = present(memory.confirmed, 'the record just written');
  return {
    remember: {
      why,
      wasPassive: false,
      isFresh: false,
      handsOver: false,
      mayFoundAlone: false,
      passiveRun: null,
      sessionNumber: 0,
    },
    orders: [
      { type: 'require', confirmed: confirmed.inSync, attempted: [] },
      { type: 'serve', ...claim },
      ...regainsLock(memory),
    ],
  };
}
