/**
 * The joiner's side of a replication session. It does one piece of work after another, each in a single step. A
 * crash in the middle of a piece would leave the same data as a crash before or after it. Source:
 * `runtime/replication/follower.ts`; PROTOCOL.md §2 Grow, Fence, Tail.
 */
import { unreachable } from '../../../base/index.ts';
import {
  isCloneOfHolder,
  isVirgin,
  sameSession,
  seenEpoch,
  type ArbitrationRecord,
  type ReplicationSession,
  type ShareView,
} from '../../../core/pair/index.ts';
import { enqueueCall } from './calls.ts';
import type { MoveBuilder } from './move-builder.ts';
import { lengthOf } from '../world/journal.ts';
import { send } from './link.ts';
import { append, apply, cutTo, joinPair, sync } from './store.ts';
import { newStore, type Frame, type Joiner, type JoinerWork } from '../world/world.ts';

export function join(move: MoveBuilder, session: ReplicationSession, record: ArbitrationRecord): void {
  const isAligned = move.without('alignment');
  setJoiner(move, { session, record, work: [{ type: 'join' }], received: [], committed: 0, isAligned });
}

export const leaveSession = (move: MoveBuilder): void => setJoiner(move, null);

const setJoiner = (move: MoveBuilder, joiner: Joiner | null): void => {
  move.own.replication = { ...move.own.replication, joiner };
};

/** Handles a frame from the active server. Frames of other sessions are dropped (rule Fence). */
export function onFrameAtJoiner(move: MoveBuilder, frame: Frame): void {
  const { joiner } = move.own.replication;
  if (joiner === null || !('session' in frame)) return;
  if (!sameSession(frame.session, joiner.session) && !move.without('sessionCheck')) return;
  const queue = (work: JoinerWork, change: Partial<Joiner> = {}): void =>
    setJoiner(move, { ...joiner, ...change, work: [...joiner.work, work] });
  switch (frame.type) {
    case 'delta':
      return queue({ type: 'delta', shared: frame.shared, ...(frame.copyOf && { copyOf: frame.copyOf }) });
    case 'damaged':
      if (move.own.store.isDamaged !== true) send(move, { type: 'foundWhole', session: joiner.session });
      return;
    case 'entries': {
      const committed = Math.max(joiner.committed, frame.committed);
      const { before, entries } = frame;
      const received = [...joiner.received, { before, entries }];
      const isQueued = joiner.received.length > 0;
      if (isQueued) return setJoiner(move, { ...joiner, received, committed });
      return queue({ type: 'append' }, { received, committed });
    }
    case 'committed':
      setJoiner(move, { ...joiner, committed: Math.max(joiner.committed, frame.committed) });
      return applyCommitted(move);
    case 'proofWanted':
      return queue({ type: 'prove', isReading: false });
    case 'named':
      return queue({ type: 'named', record: frame.record });
    default:
      return;
  }
}

/** Returns the next piece of work; null if there is none, or if it waits for the share. */
export function nextWork(move: MoveBuilder): JoinerWork | null {
  const work = move.own.replication.joiner?.work[0];
  return work === undefined || (work.type === 'prove' && work.isReading) ? null : work;
}

export function doWork(move: MoveBuilder): void {
  const { joiner } = move.own.replication;
  const [work, ...left] = joiner?.work ?? [];
  if (joiner === null || work === undefined) return;
  if (work.type === 'prove') {
    setJoiner(move, { ...joiner, work: [{ type: 'prove', isReading: true }, ...left] });
    sync(move);
    return enqueueCall(move, { type: 'read', wants: 'proof' });
  }
  setJoiner(move, { ...joiner, work: left });
  switch (work.type) {
    case 'join':
      return sendJoin(move, joiner);
    case 'delta':
      return cut(move, joiner, work);
    case 'append':
      return store(move, joiner);
    case 'named':
      return move.emit({ type: 'named', record: work.record });
    default:
      return unreachable(work);
  }
}

/** Makes the ID of a new store unique. */
export const generationOf = ({ counters: { happened } }: MoveBuilder): number =>
  happened.wipes + happened.damages;

export function failJoin(move: MoveBuilder): void {
  leaveSession(move);
  move.emit({ type: 'joinFailed', why: '' });
}

function sendJoin(move: MoveBuilder, { session, record }: Joiner): void {
  sync(move);
  const view = move.view();
  if (view.pairId !== null && view.pairId !== record.pairId) return failJoin(move);
  if (view.pairId === null && !isVirgin(view)) return failJoin(move);
  if (seenEpoch(view) > session.epoch) return failJoin(move);
  // A full synchronisation. Journals are not trimmed here, so an empty store gets everything as a delta.
  if (isCloneOfHolder(view.storeId, record) && !move.without('cloneReplaced'))
    move.own.store = newStore(move.me, generationOf(move));
  const { applied, isDamaged = false } = move.own.store;
  send(move, { type: 'join', session, store: { ...move.view(), isComplete: !isDamaged }, applied });
}

/**
 * Rule Tail. The entries to cut were never applied. Otherwise the whole store would be set aside, which
 * counts as a violation here.
 */
function cut(
  move: MoveBuilder,
  joiner: Joiner,
  { shared, copyOf }: Extract<JoinerWork, { type: 'delta' }>,
): void {
  const { session, record, work } = joiner;
  // The worst case of a repair: an operator removes the old store before the copy has arrived.
  if (copyOf === 'whole') move.own.store = newStore(move.me, generationOf(move));
  const { store: own } = move.own;
  // A copy of a damaged store may be missing applied entries that only this store has.
  if (copyOf === 'damaged' || lengthOf(shared) < own.applied || !own.journal.startsWith(shared)) {
    move.counters = { ...move.counters, isAppliedCut: true };
    return failJoin(move);
  }
  joinPair(move, record.pairId);
  cutTo(move, shared);
  setJoiner(move, { ...joiner, work: work.slice(1), isAligned: true });
  send(move, { type: 'durable', session, seq: lengthOf(shared) });
}

function store(move: MoveBuilder, joiner: Joiner): void {
  setJoiner(move, { ...joiner, work: joiner.work.slice(1), received: [] });
  for (const { before, entries } of joiner.received) {
    if (move.own.store.journal !== before) return failJoin(move);
    append(move, entries);
  }
  sync(move);
  send(move, { type: 'durable', session: joiner.session, seq: move.own.store.durable });
  applyCommitted(move);
}

function applyCommitted(move: MoveBuilder): void {
  const { joiner } = move.own.replication;
  if (joiner?.isAligned === true) apply(move, Math.min(joiner.committed, move.own.store.durable));
}

/** The proof can continue, because the share was read. */
export function proveWith(move: MoveBuilder, share: ShareView): void {
  const { joiner } = move.own.replication;
  const [work, ...left] = joiner?.work ?? [];
  if (joiner === null || work?.type !== 'prove' || !work.isReading) return;
  setJoiner(move, { ...joiner, work: left });
  send(move, { type: 'proof', session: joiner.session, store: move.view(), share });
}
