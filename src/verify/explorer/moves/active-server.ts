/**
 * The active server's side of replication. Proposed operations become entries, are sent to the follower, and are
 * committed by rule Ack. Only one write is in progress at a time, and its entry is sent before it is synced
 * locally. Source: `runtime/replication/claim-writer.ts`, `replication-sender.ts`; PROTOCOL.md §2 Ack,
 * Grow, Fence, Tail.
 */
import { assert, otherServer } from '../../../base/index.ts';
import {
  committedSeq,
  requiredSet,
  sameSession,
  seq,
  type ArbitrationRecord,
  type ClaimId,
  type Epoch,
  type InSync,
  type ReplicationSession,
  type StoreId,
} from '../../../core/pair/index.ts';
import { commonPoint } from '../../../core/replication/index.ts';
import { SESSIONS } from '../world/machines.ts';
import type { MoveBuilder } from './move-builder.ts';
import { afterFirst, entryText, firstOf, lengthOf, parseJournal, stampOf } from '../world/journal.ts';
import { send } from './link.ts';
import { acknowledge, append, sync } from './store.ts';
import type { Frame, Pipeline, Sender } from '../world/world.ts';

// The pipeline ---------------------------------------------------------------------------------------------------

/**
 * Syncs the claim's first entry. The whole journal then counts as committed (rule Claim). If the claim keeps
 * the peer, the peer must have it too.
 */
export function openEpoch(
  move: MoveBuilder,
  claim: Readonly<{ epoch: Epoch; claimId: ClaimId }>,
  inSync: InSync,
): void {
  assert(move.own.replication.pipeline === null, 'one claim at a time');
  const own = { [move.me]: move.own.store.storeId };
  const required = [...requiredSet(move.without('untilPeerHolds') ? own : inSync, [])].sort();
  setPipeline(move, { claim, required, peer: null, isDraining: false, isOverdue: false });
  append(move, entryText(claim, null));
  sync(move);
  advance(move);
}

/** Stops all answers. What was written stays. */
export const closeEpoch = (move: MoveBuilder): void => setPipeline(move, null);

const setPipeline = (move: MoveBuilder, pipeline: Pipeline | null): void => {
  move.own.replication = { ...move.own.replication, pipeline };
};

export function require(move: MoveBuilder, confirmed: InSync, attempted: readonly InSync[]): void {
  const { pipeline } = move.own.replication;
  if (pipeline === null) return;
  const required = [...requiredSet(confirmed, move.without('union') ? [] : attempted)].sort();
  setPipeline(move, { ...pipeline, required, isOverdue: pipeline.isOverdue && required.length > 1 });
  advance(move);
}

export function setDraining(move: MoveBuilder, isDraining: boolean): void {
  const { pipeline } = move.own.replication;
  if (pipeline !== null) setPipeline(move, { ...pipeline, isDraining });
}

/** Returns true if everything proposed is committed, or if the server is no longer active. */
export const isIdle = (move: MoveBuilder): boolean =>
  move.own.replication.pipeline === null || move.own.store.applied === lengthOf(move.own.store.journal);

export const isWriting = (move: MoveBuilder): boolean =>
  move.own.store.durable < lengthOf(move.own.store.journal);

/** Turns a client's operation into an entry and sends it. It is not durable on any server yet. */
export function propose(move: MoveBuilder, operation: number): void {
  const { pipeline } = move.own.replication;
  if (pipeline === null) return;
  append(move, entryText(pipeline.claim, operation));
  pump(move);
}

export function ownSynced(move: MoveBuilder): void {
  sync(move);
  advance(move);
}

function advance(move: MoveBuilder): void {
  const { store, replication } = move.own;
  const { pipeline } = replication;
  if (pipeline === null) return;
  const durable = new Map<StoreId, ReturnType<typeof seq>>([[store.storeId, seq(store.durable)]]);
  if (pipeline.peer !== null) durable.set(pipeline.peer.storeId, seq(pipeline.peer.seq));
  const committed = committedSeq(durable, new Set(pipeline.required));
  if (committed <= store.applied) return;
  acknowledge(move, committed);
  pump(move);
}

function peerDurable(move: MoveBuilder, store: StoreId, through: number): void {
  const { pipeline } = move.own.replication;
  if (pipeline === null) return;
  setPipeline(move, { ...pipeline, peer: { storeId: store, seq: through } });
  advance(move);
}

/** Returns true if an entry is waiting for the peer, so that `ackTimeout` can expire. */
export function waitsForPeer(move: MoveBuilder): boolean {
  const { store, replication } = move.own;
  return (
    (replication.pipeline?.required.length ?? 0) > 1 &&
    (replication.pipeline?.peer?.seq ?? 0) < lengthOf(store.journal)
  );
}

/** A clock of rule Progress has expired. That can also happen while the channel is down. */
export function giveUpPeer(move: MoveBuilder): void {
  const { pipeline } = move.own.replication;
  if (pipeline !== null) setPipeline(move, { ...pipeline, isOverdue: true });
  if (!move.without('clocksOutliveSession') || move.own.replication.sender !== null)
    move.emit({ type: 'peerLost', why: '' });
}

// The sender -----------------------------------------------------------------------------------------------------

const setSender = (move: MoveBuilder, change: Partial<Sender>): void => {
  const { sender } = move.own.replication;
  if (sender !== null) move.own.replication = { ...move.own.replication, sender: { ...sender, ...change } };
};

export function beginSession(
  move: MoveBuilder,
  offered: ReplicationSession,
  record: ArbitrationRecord,
): void {
  endSession(move);
  const session = { ...offered, number: offered.number % SESSIONS };
  const sender: Sender = {
    session,
    phase: 'offered',
    sent: 0,
    durable: 0,
    committedSent: 0,
    level: null,
    isNear: false,
    required: record.inSync[otherServer(move.me)] ?? null,
    proved: null,
  };
  move.own.replication = { ...move.own.replication, sender };
  send(move, { type: 'session', session, record });
  if (sender.required !== null && move.without('saysAnew'))
    peerDurable(move, sender.required, lengthOf(move.own.store.journal));
}

/** Ignores what the peer has reported in the session. */
export function endSession(move: MoveBuilder): void {
  const { pipeline, sender } = move.own.replication;
  if (sender === null) return;
  move.own.replication = { ...move.own.replication, sender: null };
  if (pipeline !== null) setPipeline(move, { ...pipeline, peer: null });
}

export function proveJoiner(move: MoveBuilder): void {
  const { sender } = move.own.replication;
  if (sender !== null) send(move, { type: 'proofWanted', session: sender.session });
}

export function awaitLevel(move: MoveBuilder): void {
  setSender(move, { level: lengthOf(move.own.store.journal) });
  checkLevel(move);
}

/** Handles a frame from the joiner. Frames of other sessions are dropped (rule Fence). */
export function onFrameAtActive(move: MoveBuilder, frame: Frame): void {
  const { sender } = move.own.replication;
  if (sender === null || !('session' in frame)) return;
  if (!sameSession(frame.session, sender.session) && !move.without('sessionCheck')) return;
  switch (frame.type) {
    case 'join':
      return compare(move, frame);
    case 'foundWhole':
      if (move.state() === 'ACTIVE') move.emit({ type: 'switchoverAsked', why: '' });
      return;
    case 'durable':
      return stored(move, frame.seq);
    case 'proof':
      setSender(move, { proved: frame.store.storeId });
      peerDurable(move, frame.store.storeId, sender.durable);
      return move.emit({
        type: 'joinerProved',
        proof: {
          storeId: frame.store.storeId,
          isComplete: frame.store.isComplete,
          durable: frame.store.stamp,
          share: frame.share,
        },
        store: move.view(),
      });
    default:
      return;
  }
}

/**
 * Rule Tail: determines where the joiner continues. Journals are not trimmed here, so a delta is only
 * impossible if the two histories differ.
 */
function compare(move: MoveBuilder, frame: Extract<Frame, { type: 'join' }>): void {
  const { store, replication } = move.own;
  if (replication.sender?.phase !== 'offered') return;
  const { required } = replication.sender;
  // Rule Repair: two damaged stores both stay.
  const isCopy = !frame.store.isComplete && (store.isDamaged !== true || move.without('wholeSource'));
  const needsShrink = isCopy && !move.without('shrinkBeforeRepair');
  if (required !== null && (required !== frame.store.storeId || needsShrink)) {
    setSender(move, { phase: 'failed' });
    return move.emit({ type: 'sessionFailed', why: '' });
  }
  const { epochs, entries } = parseJournal(store.journal);
  const found = commonPoint(
    { epochs, last: seq(entries.length), firstSeq: seq(1) },
    {
      epochs: frame.store.epochs,
      stamp: frame.store.stamp,
      firstSeq: seq(1),
      appliedSeq: seq(frame.applied),
    },
  );
  if (found.kind !== 'common') {
    move.counters = { ...move.counters, isAppliedCut: true };
    return setSender(move, { phase: 'failed' });
  }
  const sent = isCopy ? 0 : found.seq;
  setSender(move, { phase: 'streaming', sent, proved: required });
  const { session } = replication.sender;
  send(move, {
    type: 'delta',
    session,
    shared: firstOf(store.journal, sent),
    ...(isCopy && { copyOf: store.isDamaged ? 'damaged' : 'whole' }),
  });
}

function stored(move: MoveBuilder, through: number): void {
  assert(through <= lengthOf(move.own.store.journal), 'a joiner stores only what it was sent');
  setSender(move, { durable: through });
  const proved = move.own.replication.sender?.proved ?? null;
  if (proved !== null) peerDurable(move, proved, through);
  if (move.own.replication.sender?.isNear === false) {
    setSender(move, { isNear: true });
    move.emit({ type: 'joinerNear' });
  }
  checkLevel(move);
  pump(move);
}

function checkLevel(move: MoveBuilder): void {
  const { sender } = move.own.replication;
  if (sender === null || sender.level === null || sender.durable < sender.level) return;
  setSender(move, { level: null });
  const { journal, durable } = move.own.store;
  const { epoch } = sender.session;
  const mine = stampOf(journal, durable);
  move.emit({ type: 'joinerLevel', stamps: { mine, theirs: { epoch, seq: seq(sender.durable) } } });
}

/** Called when a new entry was written or the commit index has increased. */
function pump(move: MoveBuilder): void {
  const { sender } = move.own.replication;
  if (sender?.phase !== 'streaming') return;
  const { journal, applied } = move.own.store;
  const { session } = sender;
  const last = lengthOf(journal);
  let { committedSent } = sender;
  if (sender.sent < last) {
    committedSent = Math.min(applied, last);
    const entries = afterFirst(journal, sender.sent);
    const before = firstOf(journal, sender.sent);
    send(move, { type: 'entries', session, before, entries, committed: committedSent });
  }
  if (committedSent < applied) {
    committedSent = applied;
    send(move, { type: 'committed', session, committed: applied });
  }
  setSender(move, { sent: last, committedSent });
}
