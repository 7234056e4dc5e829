/**
 * The moves of one server: everything that it can do next, and everything that can happen to it. The result depends
 * on the server and the counters. For moves that receive a frame, it also depends on the frame, and for the
 * keeper's reads on the share. Faults are marked, because the liveness check leaves them out.
 */
import { unreachable } from '../../../base/index.ts';
import type { Frame } from '../world/world.ts';
import { effectHandlers } from './effects.ts';
import { movesOfPendingWork } from './pending-work.ts';
import { MoveBuilder, type Model, type ServerInputs } from './move-builder.ts';
import { faultsOf, faultsOfWitness, movesOfStopped } from './faults.ts';
import { doWork, onFrameAtJoiner, nextWork } from './joiner.ts';
import { readsShare, loseKeeper, nextCall, renew, work } from './keeper.ts';
import { counted, isWithinBound } from './bound-counters.ts';
import { connect, hasHellos, onHello, onReport, lose } from './link.ts';
import { Moves, type ServerMove } from './server-moves.ts';
import { onFrameAtActive, isWriting, ownSynced, propose } from './active-server.ts';

/**
 * Groups of moves that are possible under the same conditions. Rare ones are only calculated when they are
 * possible.
 */
export type Group = 'own' | 'looks' | 'hears' | 'losesChannel' | 'losesLock' | 'timers' | 'races';

/** The step that waits for the channel to come back. Its timer can expire before or after that. */
const RACING = 'shrinking.hoping';

/** Returns the moves of one group, always in the same order. */
export function movesOf(group: Group, inputs: ServerInputs, model: Model): readonly ServerMove[] {
  const moves = new Moves(inputs, model);
  switch (group) {
    case 'own':
      ownMoves(moves);
      break;
    case 'looks':
      moves.may(`keeper: ${nextCall(moves.probe) ?? ''}`, work);
      break;
    case 'hears':
      movesOfFrames(moves);
      break;
    case 'losesChannel':
      moves.may('loses the channel', lose);
      break;
    case 'losesLock':
      moves.may('keeper: learns that the lock is lost', (move) => loseKeeper(move));
      break;
    case 'timers':
    case 'races':
      for (const timer of model.machines.timers(inputs.own.machine))
        if (timer.includes(RACING) === (group === 'races'))
          moves.may(`timer ${timer.replace('xstate.after.', '')}`, (move) => move.fire(timer));
      break;
    default:
      return unreachable(group);
  }
  return moves.all;
}

function ownMoves(moves: Moves): void {
  faultsOfWitness(moves);
  if (!moves.inputs.own.pending.isRunning) return movesOfStopped(moves);
  movesOfPendingWork(moves);
  movesOfKeeper(moves);
  movesOfReplication(moves);
  faultsOf(moves);
}

/** Returns this server's end of a new connection. */
export function connected(inputs: ServerInputs, model: Model): MoveBuilder {
  const move = new MoveBuilder(inputs, model, effectHandlers);
  connect(move);
  return move;
}

function movesOfKeeper(moves: Moves): void {
  const { keeper } = moves.inputs.own;
  const next = nextCall(moves.probe);
  if (next !== null && !readsShare(keeper)) moves.may(`keeper: ${next}`, work);
  moves.may('keeper: begins with a new block file', renew, { needs: 'formerFile' });
}

function movesOfReplication(moves: Moves): void {
  const { probe, inputs, model } = moves;
  const next = nextWork(probe);
  if (next !== null) moves.may(`joiner: ${next.type}`, doWork);
  if (isWriting(probe)) moves.may('has synced its journal', ownSynced);
  const { pipeline } = inputs.own.replication;
  if (pipeline === null || pipeline.isDraining || isWriting(probe)) return;
  if (isWithinBound(inputs.counters, model.settings, 'operations'))
    moves.may('takes an operation of a client', (move) => {
      move.counters = counted(move.counters, model.settings, 'operations');
      propose(move, move.counters.happened.operations);
    });
}

function movesOfFrames(moves: Moves): void {
  const { own, frame, lateFrame } = moves.inputs;
  if (own.link.isUp && frame !== null)
    moves.may(`hears ${frame.type}`, (move) => {
      move.changeChannel({ type: 'taken', by: move.me, isLate: false });
      onFrame(move, frame);
    });
  if (lateFrame !== null)
    moves.may('hears a frame of a former connection', (move) => {
      move.changeChannel({ type: 'taken', by: move.me, isLate: true });
      onFrameAtActive(move, lateFrame);
      onFrameAtJoiner(move, lateFrame);
    });
}

function onFrame(move: MoveBuilder, frame: Frame): void {
  if (frame.type === 'hello') return onHello(move, frame.hello);
  if (!hasHellos(move)) return;
  switch (frame.type) {
    case 'state':
      return onReport(move, frame.report);
    case 'cannotClaim':
      return move.emit({ type: 'peerCannotClaim', why: '' });
    case 'switchoverWanted':
      return move.emit({ type: 'switchoverAsked', why: '' });
    case 'handover':
      return move.emit({ type: 'handedOver', report: frame.report });
    case 'session':
      return move.emit({ type: 'sessionOffered', session: frame.session, record: frame.record });
    default:
      onFrameAtActive(move, frame);
      onFrameAtJoiner(move, frame);
  }
}
