/**
 * The keeper, and the broker's port to it. It executes one call after another. A record write accesses the
 * share several times, in separate steps. At the first doubt, the lock is lost and all calls stay unanswered.
 * The next keeper then starts with a new block file. Source: PROTOCOL.md §2 Write, Keeper;
 * `io/arbitration/keeper.ts`, `keeper-arbiter.ts`.
 */
import { present, unreachable } from '../../base/index.ts';
import {
  beginWrite,
  hold as holdNumber,
  nextWrite,
  numberAbove,
  otherServer,
  type Epoch,
  type Hold,
  type PairOrder,
  type ShareReading,
  type WriteInput,
  type WriteResult,
} from '../../core/pair/index.ts';
import {
  isLockTaken,
  leftFor,
  readBlock,
  readBoth,
  readingFor,
  sightOf,
  takenOver,
  takesSet,
  type ShareChange,
} from '../world/share.ts';
import { newKeeper, newStore, type Call, type Share } from '../world/world.ts';
import { ask } from './calls.ts';
import type { Draft } from './draft.ts';
import { proveWith } from './joiner.ts';
import { counted, isLeft } from './ledger.ts';
import { hello } from './link.ts';
import { append, sawRecord, sync } from './store.ts';

type WriteCall = Extract<Call, { type: 'write' }>;

export function askForLock(draft: Draft, relief: Epoch | null): void {
  const sees = (): Extract<Call, { type: 'lock' }>['seen'] => {
    const { primary, secondary } = draft.share;
    return { primary, secondary };
  };
  ask(draft, { type: 'lock', isLast: true, relief, seen: draft.without('readUnderLock') ? sees() : null });
}

export function askForWrite(move: Draft, order: Extract<PairOrder, { type: 'writeRecord' }>): void {
  const { purpose, hold, replaces, draft: record, above, repairs } = order;
  const step = beginWrite({ server: move.me, hold, replaces, draft: record, above, repairs });
  ask(move, { type: 'write', isLast: true, purpose, step, isHalfPut: false, peerSeen: null });
}

/** The broker considers the lock released immediately. The keeper releases it when it reaches this call. */
export function askForRelease(draft: Draft): void {
  draft.own.keeper = { ...draft.own.keeper, isTold: false };
  ask(draft, { type: 'release' });
}

/** Returns the next step of the current call; null if it can only wait. */
export function nextCall(draft: Draft): string | null {
  const [call] = draft.own.keeper.calls;
  if (call === undefined) return null;
  if (call.type !== 'write') return call.type === 'read' ? `reads the share (${call.wants})` : call.type;
  const { do: order, state } = call.step;
  if (order.type === 'end') return `${call.purpose}: ${order.outcome.kind}`;
  if (isWitness(draft))
    return isLeft(draft.ledger, draft.model.setting, bounding(call)) ? `${call.purpose}: set` : null;
  if (order.type !== 'put') return `${call.purpose}: ${state.place}`;
  if (isFirstTouch(call) && !isLeft(draft.ledger, draft.model.setting, bounding(call))) return null;
  return `${call.purpose}: ${state.place}${tears(draft) && !call.isHalfPut ? ', first half' : ''}`;
}

/** Returns true if the current call reads the share. The others do the same whatever its contents are. */
export function looksAtShare({ calls }: Draft['own']['keeper']): boolean {
  const [call] = calls;
  if (call === undefined || call.type === 'release') return false;
  return call.type !== 'write' || call.step.do.type === 'readBoth' || call.step.do.type === 'readPeer';
}

/** Returns true if the record write has not accessed the share yet. */
const isFirstTouch = ({ step, isHalfPut }: WriteCall): boolean =>
  step.state.place === 'announceFirst' && !isHalfPut;
const bounding = ({ purpose }: WriteCall): 'claims' | 'rewrites' =>
  purpose === 'claim' ? 'claims' : 'rewrites';
const isWitness = (draft: Draft): boolean => draft.model.setting.lock === 'witness';
const tears = (draft: Draft): boolean => draft.model.setting.copies === 'torn';

/** Accesses the share once, or reports one answer. */
export function work(draft: Draft): void {
  const { keeper } = draft.own;
  const [call, ...left] = keeper.calls;
  if (call === undefined) return;
  switch (call.type) {
    case 'read':
      draft.own.keeper = { ...keeper, calls: left };
      return read(draft, call.wants);
    case 'lock':
      draft.own.keeper = { ...keeper, calls: left };
      return lock(draft, call);
    case 'release':
      draft.own.keeper = { ...keeper, calls: left, hold: null };
      return draft.changeShare({ type: 'lockFreed', server: draft.me });
    case 'write':
      return write(draft, call, left);
    default:
      return unreachable(call);
  }
}

/**
 * Saves a settled record that is newer than any seen before anything else happens (§1 recordSeen; REASONS.md
 * A8, W4).
 */
function note(draft: Draft, reading: ShareReading): void {
  if (reading.kind === 'record' && reading.isSettled) sawRecord(draft, reading.record);
}

function read(draft: Draft, wants: Extract<Call, { type: 'read' }>['wants']): void {
  const reading = readingFor(draft.me, draft.share);
  note(draft, reading);
  switch (wants) {
    case 'hello':
      return hello(draft, sightOf(reading));
    case 'proof':
      return proveWith(draft, sightOf(reading));
    case 'look':
      return draft.tell({
        type: 'shareRead',
        reading: doctored(draft, reading),
        store: draft.view(),
      });
    default:
      return unreachable(wants);
  }
}

/** Without the clause `inSyncCheck`, every record seems to name this store. */
function doctored(draft: Draft, reading: ShareReading): ShareReading {
  if (!draft.without('inSyncCheck') || reading.kind !== 'record') return reading;
  const { record } = reading;
  const inSync = { ...record.inSync, [draft.me]: draft.own.store.storeId };
  return { ...reading, record: { ...record, inSync } };
}

function lock(draft: Draft, { seen, isLast, relief }: Extract<Call, { type: 'lock' }>): void {
  if (draft.own.keeper.hold === null) {
    renew(draft);
    const isTaken = draft.model.setting.lock !== 'lying' && isLockTaken(draft.me, draft.share);
    if (isTaken && (relief === null || isWitness(draft))) {
      if (isLast) draft.tell({ type: 'lockRefused', holder: '' });
      return;
    }
    draft.changeShare({ type: 'lockTaken', server: draft.me, relief: isTaken ? relief : null });
    draft.own.keeper = { ...draft.own.keeper, hold: freshHold(draft) };
  }
  draft.own.keeper = { ...draft.own.keeper, isTold: true, seen };
  const hold = present(draft.own.keeper.hold, 'the hold just taken');
  const reading = takesOver(draft, { ...draft.share, ...seen });
  note(draft, reading);
  if (!isLast) return;
  draft.tell({
    type: 'lockTaken',
    hold,
    reading: namingPeer(draft, doctored(draft, reading)),
    store: draft.view(),
  });
}

/** What the other server has left counts only when this one has it (rule Stop). */
function takesOver(draft: Draft, share: Share): ShareReading {
  const left = leftFor(draft.me, share);
  const journal = left === null ? null : takenOver(draft.own.store.journal, left);
  if (journal === null) return readBoth(share);
  append(draft, journal.slice(draft.own.store.journal.length));
  sync(draft);
  return readingFor(draft.me, share);
}

/** Without the clause `namedPeer`, every record seems to name the peer's store too. */
function namingPeer(draft: Draft, reading: ShareReading): ShareReading {
  if (!draft.without('namedPeer') || reading.kind !== 'record') return reading;
  const { record } = reading;
  const peer = otherServer(draft.me);
  const inSync = { ...record.inSync, [peer]: newStore(peer, 0).storeId };
  return { ...reading, record: { ...record, inSync } };
}

/** Holds are only compared for equality, so a forgotten number can be used again. */
function freshHold(draft: Draft): Hold {
  const remembered = new Set<number | null>([draft.memory().hold]);
  for (const call of draft.own.keeper.calls)
    if (call.type === 'write') remembered.add(call.step.state.start.hold);
  let number = 1;
  while (remembered.has(number)) number += 1;
  return holdNumber(number);
}

function write(draft: Draft, call: WriteCall, left: readonly Call[]): void {
  const { keeper } = draft.own;
  const { do: order } = call.step;
  if (order.type === 'end') return ended(draft, call, order.outcome, left);
  if (isWitness(draft)) return set(draft, call, left);
  if (order.type === 'put') {
    begun(draft, call);
    const isHalf = tears(draft) && !call.isHalfPut;
    const { copy, content } = order;
    draft.changeShare({ type: 'put', server: draft.me, copy, content: isHalf ? 'torn' : content });
    if (isHalf) {
      draft.own.keeper = { ...keeper, calls: [{ ...call, isHalfPut: true }, ...left] };
      return;
    }
  }
  const step = nextWrite(call.step.state, answer(draft, call));
  const peerSeen = order.type === 'readBoth' ? peerAtFirst(draft) : call.peerSeen;
  draft.own.keeper = { ...keeper, calls: [{ ...call, step, isHalfPut: false, peerSeen }, ...left] };
}

/** Rule Witness: the write is one step, and its answer another. */
function set(draft: Draft, call: WriteCall, left: readonly Call[]): void {
  const { keeper } = draft.own;
  const change = setOf(draft, call, false);
  let outcome: WriteResult = { kind: 'movedOn', reading: readBoth(draft.share) };
  if (call.step.state.start.hold === keeper.hold) {
    if (!draft.share.holders.includes(draft.me)) return lostWithAll(draft);
    if (takesSet(draft.share, draft.me, change.replaces)) {
      outcome = { kind: 'written', record: change.record };
      count(draft, call);
      draft.changeShare(change);
    }
  }
  const step = { ...call.step, do: { type: 'end', outcome } } as const;
  draft.own.keeper = { ...keeper, calls: [{ ...call, step }, ...left] };
}

function setOf({ me }: Draft, call: WriteCall, isLate: boolean): Extract<ShareChange, { type: 'set' }> {
  const { replaces, above, draft } = call.step.state.start;
  const record = { ...draft, version: numberAbove(me, [replaces, above]) };
  return { type: 'set', server: me, replaces, record, isLate };
}

/** Returns the write that a keeper may have sent to a witness; null if there is none. */
function setUnderWay(draft: Draft): WriteCall | null {
  const {
    hold,
    calls: [call],
  } = draft.own.keeper;
  if (!isWitness(draft) || call?.type !== 'write' || call.step.do.type === 'end') return null;
  return call.step.state.start.hold === hold && nextCall(draft) !== null ? call : null;
}

function ended(
  draft: Draft,
  { isLast }: WriteCall,
  outcome: Extract<WriteCall['step']['do'], { type: 'end' }>['outcome'],
  left: readonly Call[],
): void {
  if (outcome.kind === 'unresolved') return lostWithAll(draft);
  draft.own.keeper = { ...draft.own.keeper, calls: left };
  if (!isLast) return;
  if (outcome.kind === 'written') return draft.tell({ type: 'recordWritten', record: outcome.record });
  draft.tell({ type: 'recordMovedOn', reading: outcome.reading });
}

/** Remembers the peer's block from the first read, for a write that omits a later one. */
function peerAtFirst(draft: Draft): WriteCall['peerSeen'] {
  if (!draft.without('secondLook') && !draft.without('lastLook')) return null;
  return (draft.own.keeper.seen ?? draft.share)[otherServer(draft.me)];
}

function answer(draft: Draft, call: WriteCall): WriteInput {
  const { do: order, state } = call.step;
  switch (order.type) {
    case 'readBoth': {
      const from = draft.own.keeper.seen ?? draft.share;
      const blocks = { primary: readBlock(from.primary), secondary: readBlock(from.secondary) };
      return { type: 'both', hold: draft.own.keeper.hold, blocks, mark: null };
    }
    case 'readPeer': {
      // A write that omits the second read uses the result of the first.
      const isLeftOut = draft.without(state.place === 'lookAgain' ? 'secondLook' : 'lastLook');
      const block = isLeftOut
        ? present(call.peerSeen, "the peer's block")
        : draft.share[otherServer(draft.me)];
      return { type: 'peer', peer: readBlock(block) };
    }
    case 'put':
    case 'moveAside':
      return { type: 'done' };
    case 'end':
      return { type: 'failed', why: '' };
    default:
      return unreachable(order);
  }
}

/** Counts the first access of a record write. A claim is counted because its claimId cannot be used again. */
function begun(draft: Draft, call: WriteCall): void {
  if (isFirstTouch(call)) count(draft, call);
}

function count(draft: Draft, call: WriteCall): void {
  const { me, model } = draft;
  const ledger = counted(draft.ledger, model.setting, bounding(call));
  const claimsOf = { ...ledger.claimsOf, [me]: ledger.claimsOf[me] + 1 };
  draft.ledger = call.purpose === 'claim' ? { ...ledger, claimsOf } : ledger;
}

/** The first step of a new keeper. */
export const renew = (draft: Draft): void => draft.changeShare({ type: 'fileRenewed', server: draft.me });

/**
 * The possible results of a copy that was being written when the keeper was lost: as it is now, complete
 * after all, or complete later.
 */
export type PutFate = 'never' | 'landed' | 'later';

/** Returns only the results that make a difference for the current call. */
export function putFates(draft: Draft): readonly PutFate[] {
  if (setUnderWay(draft) !== null) return ['never', 'later'];
  const [call] = draft.own.keeper.calls;
  if (call?.type !== 'write' || call.step.do.type !== 'put') return ['never'];
  return nextCall(draft) === null ? ['never'] : ['never', 'landed', 'later'];
}

/** Removes the keeper, with its lock. The broker is not informed here. */
export function drop(draft: Draft, fate: PutFate): void {
  const { me } = draft;
  const [call] = draft.own.keeper.calls;
  if (call?.type === 'write' && call.step.do.type === 'put' && fate !== 'never') {
    begun(draft, call);
    const { copy, content } = call.step.do;
    if (fate === 'landed') draft.changeShare({ type: 'put', server: me, copy, content });
    else draft.changeShare({ type: 'putLater', server: me, late: { copy, content } });
  }
  const sent = fate === 'later' ? setUnderWay(draft) : null;
  if (sent !== null) {
    count(draft, sent);
    draft.changeShare(setOf(draft, sent, true));
  }
  draft.changeShare({ type: 'keeperGone', server: me });
  draft.own.keeper = newKeeper;
}

/**
 * The broker gives up its keeper, or learns that it is lost. It first hears this, and then the failure of
 * each call.
 */
export function lostWithAll(draft: Draft, fate: PutFate = 'never'): void {
  const { calls, isTold } = draft.own.keeper;
  drop(draft, fate);
  if (isTold) draft.tell({ type: 'lockLost', why: '' });
  for (const call of calls) unanswered(draft, call);
}

function unanswered(draft: Draft, call: Call): void {
  switch (call.type) {
    case 'write':
      if (call.isLast) draft.tell({ type: 'recordUnresolved', why: '' });
      return;
    case 'lock':
      if (call.isLast) draft.tell({ type: 'shareUnreachable', why: '' });
      return;
    case 'read':
      if (call.wants === 'hello') return hello(draft, { kind: 'unreachable' });
      if (call.wants === 'proof') return proveWith(draft, { kind: 'unreachable' });
      return draft.tell({ type: 'shareUnreachable', why: '' });
    case 'release':
      return;
    default:
      return unreachable(call);
  }
}
