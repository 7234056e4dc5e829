/**
 * The joiner's side of a replication session. It does one piece of work after another, each in a single step. A
 * crash in the middle of a piece would leave the same data as a crash before or after it. Source:
 * `runtime/replication/joiner.ts`; PROTOCOL.md §2 Grow, Fence, Tail.
 */
import { unreachable } from '../../base/index.ts';
import {
  isCloneOfHolder,
  isVirgin,
  sameSession,
  seenEpoch,
  type ArbitrationRecord,
  type ReplicationSession,
  type ShareSight,
} from '../../core/pair/index.ts';
import { ask } from './calls.ts';
import type { Draft } from './draft.ts';
import { lengthOf } from '../world/journal.ts';
import { send } from './link.ts';
import { append, apply, cutTo, joinPair, sync } from './store.ts';
import { newStore, type Frame, type Joiner, type JoinerWork } from '../world/world.ts';

export function join(draft: Draft, session: ReplicationSession, record: ArbitrationRecord): void {
  const isAligned = draft.without('alignment');
  setJoiner(draft, { session, record, work: [{ type: 'join' }], received: [], committed: 0, isAligned });
}

export const leaveSession = (draft: Draft): void => setJoiner(draft, null);

const setJoiner = (draft: Draft, joiner: Joiner | null): void => {
  draft.own.replication = { ...draft.own.replication, joiner };
};

/** Handles a frame from the active server. Frames of other sessions are dropped (rule Fence). */
export function heardByJoiner(draft: Draft, frame: Frame): void {
  const { joiner } = draft.own.replication;
  if (joiner === null || !('session' in frame)) return;
  if (!sameSession(frame.session, joiner.session) && !draft.without('sessionCheck')) return;
  const queue = (work: JoinerWork, change: Partial<Joiner> = {}): void =>
    setJoiner(draft, { ...joiner, ...change, work: [...joiner.work, work] });
  switch (frame.type) {
    case 'delta':
      return queue({ type: 'delta', shared: frame.shared });
    case 'entries': {
      const committed = Math.max(joiner.committed, frame.committed);
      const { before, entries } = frame;
      const received = [...joiner.received, { before, entries }];
      const isQueued = joiner.received.length > 0;
      if (isQueued) return setJoiner(draft, { ...joiner, received, committed });
      return queue({ type: 'append' }, { received, committed });
    }
    case 'committed':
      setJoiner(draft, { ...joiner, committed: Math.max(joiner.committed, frame.committed) });
      return applyCommitted(draft);
    case 'proofWanted':
      return queue({ type: 'prove', isReading: false });
    case 'named':
      return queue({ type: 'named', record: frame.record });
    default:
      return;
  }
}

/** Returns the next piece of work; null if there is none, or if it waits for the share. */
export function nextWork(draft: Draft): JoinerWork | null {
  const work = draft.own.replication.joiner?.work[0];
  return work === undefined || (work.type === 'prove' && work.isReading) ? null : work;
}

export function doWork(draft: Draft): void {
  const { joiner } = draft.own.replication;
  const [work, ...left] = joiner?.work ?? [];
  if (joiner === null || work === undefined) return;
  if (work.type === 'prove') {
    setJoiner(draft, { ...joiner, work: [{ type: 'prove', isReading: true }, ...left] });
    sync(draft);
    return ask(draft, { type: 'read', wants: 'proof' });
  }
  setJoiner(draft, { ...joiner, work: left });
  switch (work.type) {
    case 'join':
      return sayJoin(draft, joiner);
    case 'delta':
      return cut(draft, joiner, work.shared);
    case 'append':
      return store(draft, joiner);
    case 'named':
      return draft.tell({ type: 'named', record: work.record });
    default:
      return unreachable(work);
  }
}

function fails(draft: Draft): void {
  leaveSession(draft);
  draft.tell({ type: 'joinFailed', why: '' });
}

function sayJoin(draft: Draft, { session, record }: Joiner): void {
  sync(draft);
  const view = draft.view();
  if (view.pairId !== null && view.pairId !== record.pairId) return fails(draft);
  if (view.pairId === null && !isVirgin(view)) return fails(draft);
  if (seenEpoch(view) > session.epoch) return fails(draft);
  // A full synchronisation. Journals are not trimmed here, so an empty store gets everything as a delta.
  if (isCloneOfHolder(view.storeId, record) && !draft.without('cloneReplaced'))
    draft.own.store = newStore(draft.me, draft.ledger.happened.wipes);
  send(draft, { type: 'join', session, store: draft.view(), applied: draft.own.store.applied });
}

/**
 * Rule Tail. The entries to cut were never applied. Otherwise the whole store would be set aside, which
 * counts as a violation here.
 */
function cut(draft: Draft, joiner: Joiner, shared: string): void {
  const { session, record, work } = joiner;
  const { store: own } = draft.own;
  if (lengthOf(shared) < own.applied || !own.journal.startsWith(shared)) {
    draft.ledger = { ...draft.ledger, isAppliedCut: true };
    return fails(draft);
  }
  joinPair(draft, record.pairId);
  cutTo(draft, shared);
  setJoiner(draft, { ...joiner, work: work.slice(1), isAligned: true });
  send(draft, { type: 'durable', session, seq: lengthOf(shared) });
}

function store(draft: Draft, joiner: Joiner): void {
  setJoiner(draft, { ...joiner, work: joiner.work.slice(1), received: [] });
  for (const { before, entries } of joiner.received) {
    if (draft.own.store.journal !== before) return fails(draft);
    append(draft, entries);
  }
  sync(draft);
  send(draft, { type: 'durable', session: joiner.session, seq: draft.own.store.durable });
  applyCommitted(draft);
}

function applyCommitted(draft: Draft): void {
  const { joiner } = draft.own.replication;
  if (joiner?.isAligned === true) apply(draft, Math.min(joiner.committed, draft.own.store.durable));
}

/** The proof can continue, because the share was read. */
export function proveWith(draft: Draft, share: ShareSight): void {
  const { joiner } = draft.own.replication;
  const [work, ...left] = joiner?.work ?? [];
  if (joiner === null || work?.type !== 'prove' || !work.isReading) return;
  setJoiner(draft, { ...joiner, work: left });
  send(draft, { type: 'proof', session: joiner.session, store: draft.view(), share });
}
