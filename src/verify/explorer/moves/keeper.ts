/**
 * The keeper, and the broker's port to it. It executes one call after another. A record write accesses the
 * share several times, in separate steps. At the first doubt, the lock is lost and all calls stay unanswered.
 * The next keeper then starts with a new block file. Source: PROTOCOL.md §2 Write, Keeper;
 * `io/arbitration/keeper.ts`, `keeper-arbiter.ts`.
 */
import { otherServer, required, unreachable } from '../../../base/index.ts';
import {
  beginWrite,
  hold as holdNumber,
  isLetInBy,
  nextWrite,
  numberAbove,
  type Epoch,
  type Hold,
  type PairEffect,
  type ShareReading,
  type WriteInput,
  type WriteResult,
} from '../../../core/pair/index.ts';
import {
  isLockTaken,
  leftFor,
  readBlock,
  readBoth,
  readingFor,
  shareViewOf,
  takenOver,
  takesSet,
  type WitnessSet,
} from '../world/share.ts';
import { newKeeper, newStore, type Call, type Share } from '../world/world.ts';
import { enqueueCall } from './calls.ts';
import type { MoveBuilder } from './move-builder.ts';
import { proveWith } from './joiner.ts';
import { counted, isWithinBound } from './bound-counters.ts';
import { hello } from './link.ts';
import { append, sawRecord, sync } from './store.ts';

type WriteCall = Extract<Call, { type: 'write' }>;

export function requestLock(move: MoveBuilder, relief: Epoch | null): void {
  const readBlocks = (): Extract<Call, { type: 'lock' }>['seen'] => {
    const { primary, secondary } = move.share;
    return { primary, secondary };
  };
  enqueueCall(move, {
    type: 'lock',
    isLast: true,
    relief,
    seen: move.without('readUnderLock') ? readBlocks() : null,
  });
}

export function requestWrite(move: MoveBuilder, effect: Extract<PairEffect, { type: 'writeRecord' }>): void {
  const { purpose, hold, replaces, draft: record, above, repairs } = effect;
  const step = beginWrite({ server: move.me, hold, replaces, draft: record, above, repairs });
  enqueueCall(move, { type: 'write', isLast: true, purpose, step, isHalfPut: false, peerSeen: null });
}

/** The broker considers the lock released immediately. The keeper releases it when it reaches this call. */
export function requestRelease(move: MoveBuilder): void {
  move.own.keeper = { ...move.own.keeper, isReported: false };
  enqueueCall(move, { type: 'release' });
}

/** Returns the next step of the current call; null if it can only wait. */
export function nextCall(move: MoveBuilder): string | null {
  const [call] = move.own.keeper.calls;
  if (call === undefined) return null;
  if (call.type !== 'write') return call.type === 'read' ? `reads the share (${call.wants})` : call.type;
  const { do: effect, state } = call.step;
  if (effect.type === 'end') return `${call.purpose}: ${effect.outcome.kind}`;
  if (isWitness(move))
    return isWithinBound(move.counters, move.model.settings, boundOf(call)) ? `${call.purpose}: set` : null;
  if (effect.type !== 'put') return `${call.purpose}: ${state.place}`;
  if (isFirstTouch(call) && !isWithinBound(move.counters, move.model.settings, boundOf(call))) return null;
  return `${call.purpose}: ${state.place}${tears(move) && !call.isHalfPut ? ', first half' : ''}`;
}

/** Returns true if the current call reads the share. The others do the same whatever its contents are. */
export function readsShare({ calls }: MoveBuilder['own']['keeper']): boolean {
  const [call] = calls;
  if (call === undefined || call.type === 'release') return false;
  return call.type !== 'write' || call.step.do.type === 'readBoth' || call.step.do.type === 'readPeer';
}

/** Returns true if the record write has not accessed the share yet. */
const isFirstTouch = ({ step, isHalfPut }: WriteCall): boolean =>
  step.state.place === 'announceFirst' && !isHalfPut;
const boundOf = ({ purpose }: WriteCall): 'claims' | 'rewrites' =>
  purpose === 'claim' ? 'claims' : 'rewrites';
const isWitness = (move: MoveBuilder): boolean => move.model.settings.lock === 'witness';
const tears = (move: MoveBuilder): boolean => move.model.settings.copies === 'torn';

/** Accesses the share once, or reports one answer. */
export function work(move: MoveBuilder): void {
  const { keeper } = move.own;
  const [call, ...left] = keeper.calls;
  if (call === undefined) return;
  switch (call.type) {
    case 'read':
      move.own.keeper = { ...keeper, calls: left };
      return read(move, call.wants);
    case 'lock':
      move.own.keeper = { ...keeper, calls: left };
      return lock(move, call);
    case 'release':
      move.own.keeper = { ...keeper, calls: left, hold: null };
      return move.changeShare({ type: 'lockFreed', server: move.me });
    case 'write':
      return write(move, call, left);
    default:
      return unreachable(call);
  }
}

/**
 * Saves a settled record that is newer than any seen before anything else happens (§1 recordSeen; REASONS.md
 * A8, W4).
 */
function note(move: MoveBuilder, reading: ShareReading): void {
  if (reading.kind === 'record' && reading.isSettled) sawRecord(move, reading.record);
}

function read(move: MoveBuilder, wants: Extract<Call, { type: 'read' }>['wants']): void {
  const reading = readingFor(move.me, move.share);
  note(move, reading);
  switch (wants) {
    case 'hello':
      return hello(move, shareViewOf(reading), isLetInBy(reading, move.view()));
    case 'proof':
      return proveWith(move, shareViewOf(reading));
    case 'look':
      return move.emit({
        type: 'shareRead',
        reading: namingSelf(move, reading),
        store: move.view(),
      });
    default:
      return unreachable(wants);
  }
}

/** Without the clause `inSyncCheck`, every record seems to name this store. */
function namingSelf(move: MoveBuilder, reading: ShareReading): ShareReading {
  if (!move.without('inSyncCheck') || reading.kind !== 'record') return reading;
  const { record } = reading;
  const inSync = { ...record.inSync, [move.me]: move.own.store.storeId };
  return { ...reading, record: { ...record, inSync } };
}

function lock(move: MoveBuilder, { seen, isLast, relief }: Extract<Call, { type: 'lock' }>): void {
  if (move.own.keeper.hold === null) {
    renew(move);
    const isTaken = move.model.settings.lock !== 'lying' && isLockTaken(move.me, move.share);
    if (isTaken && (relief === null || isWitness(move))) {
      if (isLast) move.emit({ type: 'lockRefused', holder: '' });
      return;
    }
    move.changeShare({ type: 'lockTaken', server: move.me, relief: isTaken ? relief : null });
    move.own.keeper = { ...move.own.keeper, hold: freshHold(move) };
  }
  move.own.keeper = { ...move.own.keeper, isReported: true, seen };
  const hold = required(move.own.keeper.hold, 'the hold just taken');
  const reading = takesOver(move, { ...move.share, ...seen });
  note(move, reading);
  if (!isLast) return;
  move.emit({
    type: 'lockTaken',
    hold,
    reading: namingPeer(move, namingSelf(move, reading)),
    store: move.view(),
  });
}

/** What the other server has left counts only when this one has it (rule Stop). */
function takesOver(move: MoveBuilder, share: Share): ShareReading {
  const left = leftFor(move.me, share);
  const journal = left === null ? null : takenOver(move.own.store.journal, left);
  if (journal === null) return readBoth(share);
  append(move, journal.slice(move.own.store.journal.length));
  sync(move);
  return readingFor(move.me, share);
}

/** Without the clause `namedPeer`, every record seems to name the peer's store too. */
function namingPeer(move: MoveBuilder, reading: ShareReading): ShareReading {
  if (!move.without('namedPeer') || reading.kind !== 'record') return reading;
  const { record } = reading;
  const peer = otherServer(move.me);
  const inSync = { ...record.inSync, [peer]: newStore(peer, 0).storeId };
  return { ...reading, record: { ...record, inSync } };
}

/** Holds are only compared for equality, so a forgotten number can be used again. */
function freshHold(move: MoveBuilder): Hold {
  const remembered = new Set<number | null>([move.memory().hold]);
  for (const call of move.own.keeper.calls)
    if (call.type === 'write') remembered.add(call.step.state.start.hold);
  let number = 1;
  while (remembered.has(number)) number += 1;
  return holdNumber(number);
}

function write(move: MoveBuilder, call: WriteCall, left: readonly Call[]): void {
  const { keeper } = move.own;
  const { do: effect } = call.step;
  if (effect.type === 'end') return ended(move, call, effect.outcome, left);
  if (isWitness(move)) return set(move, call, left);
  if (effect.type === 'put') {
    begun(move, call);
    const isPartial = tears(move) && !call.isHalfPut;
    const { copy, content } = effect;
    move.changeShare({ type: 'put', server: move.me, copy, content: isPartial ? 'torn' : content });
    if (isPartial) {
      move.own.keeper = { ...keeper, calls: [{ ...call, isHalfPut: true }, ...left] };
      return;
    }
  }
  const step = nextWrite(call.step.state, writeInput(move, call));
  const peerSeen = effect.type === 'readBoth' ? peerAtFirst(move) : call.peerSeen;
  move.own.keeper = { ...keeper, calls: [{ ...call, step, isHalfPut: false, peerSeen }, ...left] };
}

/** Rule Witness: the write is one step, and its answer another. */
function set(move: MoveBuilder, call: WriteCall, left: readonly Call[]): void {
  const { keeper } = move.own;
  const change = setOf(move, call, false);
  let outcome: WriteResult = { kind: 'movedOn', reading: readBoth(move.share) };
  if (call.step.state.start.hold === keeper.hold) {
    if (!move.share.holders.includes(move.me)) return loseKeeper(move);
    if (takesSet(move.share, change)) {
      outcome = { kind: 'written', record: change.record };
      count(move, call);
      move.changeShare(change);
    }
  }
  const step = { ...call.step, do: { type: 'end', outcome } } as const;
  move.own.keeper = { ...keeper, calls: [{ ...call, step }, ...left] };
}

function setOf({ me }: MoveBuilder, call: WriteCall, isLate: boolean): WitnessSet {
  const { replaces, repairs, above, draft } = call.step.state.start;
  const record = { ...draft, version: numberAbove(me, [replaces, above]) };
  return { type: 'set', server: me, replaces, repairs, record, isLate };
}

/** Returns the write that a keeper may have sent to a witness; null if there is none. */
function setInFlight(move: MoveBuilder): WriteCall | null {
  const {
    hold,
    calls: [call],
  } = move.own.keeper;
  if (!isWitness(move) || call?.type !== 'write' || call.step.do.type === 'end') return null;
  return call.step.state.start.hold === hold && nextCall(move) !== null ? call : null;
}

function ended(
  move: MoveBuilder,
  { isLast }: WriteCall,
  outcome: Extract<WriteCall['step']['do'], { type: 'end' }>['outcome'],
  left: readonly Call[],
): void {
  if (outcome.kind === 'unresolved') return loseKeeper(move);
  move.own.keeper = { ...move.own.keeper, calls: left };
  if (!isLast) return;
  if (outcome.kind === 'written') return move.emit({ type: 'recordWritten', record: outcome.record });
  move.emit({ type: 'recordMovedOn', reading: outcome.reading });
}

/** Remembers the peer's block from the first read, for a write that omits a later one. */
function peerAtFirst(move: MoveBuilder): WriteCall['peerSeen'] {
  if (!move.without('secondLook') && !move.without('lastLook')) return null;
  return (move.own.keeper.seen ?? move.share)[otherServer(move.me)];
}

function writeInput(move: MoveBuilder, call: WriteCall): WriteInput {
  const { do: effect, state } = call.step;
  switch (effect.type) {
    case 'readBoth': {
      const from = move.own.keeper.seen ?? move.share;
      const blocks = { primary: readBlock(from.primary), secondary: readBlock(from.secondary) };
      return { type: 'both', hold: move.own.keeper.hold, blocks, mark: null };
    }
    case 'readPeer': {
      // A write that omits the second read uses the result of the first.
      const isLeftOut = move.without(state.place === 'lookAgain' ? 'secondLook' : 'lastLook');
      const block = isLeftOut
        ? required(call.peerSeen, "the peer's block")
        : move.share[otherServer(move.me)];
      return { type: 'peer', peer: readBlock(block) };
    }
    case 'put':
    case 'moveAside':
      return { type: 'done' };
    case 'end':
      return { type: 'failed', why: '' };
    default:
      return unreachable(effect);
  }
}

/** Counts the first access of a record write. A claim is counted because its claimId cannot be used again. */
function begun(move: MoveBuilder, call: WriteCall): void {
  if (isFirstTouch(call)) count(move, call);
}

function count(move: MoveBuilder, call: WriteCall): void {
  const { me, model } = move;
  const counters = counted(move.counters, model.settings, boundOf(call));
  const claimsOf = { ...counters.claimsOf, [me]: counters.claimsOf[me] + 1 };
  move.counters = call.purpose === 'claim' ? { ...counters, claimsOf } : counters;
}

/** The first step of a new keeper. */
export const renew = (move: MoveBuilder): void => move.changeShare({ type: 'fileRenewed', server: move.me });

/**
 * The possible results of a copy that was being written when the keeper was lost: as it is now, complete
 * after all, or complete later.
 */
export type WriteFate = 'never' | 'landed' | 'later';

/** Returns only the results that make a difference for the current call. */
export function writeFates(move: MoveBuilder): readonly WriteFate[] {
  if (setInFlight(move) !== null) return ['never', 'later'];
  const [call] = move.own.keeper.calls;
  if (call?.type !== 'write' || call.step.do.type !== 'put') return ['never'];
  return nextCall(move) === null ? ['never'] : ['never', 'landed', 'later'];
}

/** Removes the keeper, with its lock. The broker is not informed here. */
export function drop(move: MoveBuilder, fate: WriteFate): void {
  const { me } = move;
  const [call] = move.own.keeper.calls;
  if (call?.type === 'write' && call.step.do.type === 'put' && fate !== 'never') {
    begun(move, call);
    const { copy, content } = call.step.do;
    if (fate === 'landed') move.changeShare({ type: 'put', server: me, copy, content });
    else move.changeShare({ type: 'putLater', server: me, late: { copy, content } });
  }
  const sent = fate === 'later' ? setInFlight(move) : null;
  if (sent !== null) {
    count(move, sent);
    move.changeShare(setOf(move, sent, true));
  }
  move.changeShare({ type: 'keeperGone', server: me });
  move.own.keeper = newKeeper;
}

/**
 * The broker gives up its keeper, or learns that it is lost. It first hears this, and then the failure of
 * each call.
 */
export function loseKeeper(move: MoveBuilder, fate: WriteFate = 'never'): void {
  const { calls, isReported } = move.own.keeper;
  drop(move, fate);
  if (isReported) move.emit({ type: 'lockLost', why: '' });
  for (const call of calls) failCall(move, call);
}

function failCall(move: MoveBuilder, call: Call): void {
  switch (call.type) {
    case 'write':
      if (call.isLast) move.emit({ type: 'recordUnresolved', why: '' });
      return;
    case 'lock':
      if (call.isLast) move.emit({ type: 'shareUnreachable', why: '' });
      return;
    case 'read':
      if (call.wants === 'hello') return hello(move, { kind: 'unreachable' });
      if (call.wants === 'proof') return proveWith(move, { kind: 'unreachable' });
      return move.emit({ type: 'shareUnreachable', why: '' });
    case 'release':
      return;
    default:
      return unreachable(call);
  }
}
