/**
 * The moves of one server: everything that it can do next, and everything that can happen to it. The result depends
 * on the server and the counters. For moves that receive a frame, it also depends on the frame, and for the
 * keeper's reads on the share. Faults are marked, because the liveness check leaves them out.
 */
import { unreachable } from '../../base/index.ts';
import type { Frame } from '../world/world.ts';
import { conduct } from './conduct.ts';
import { movesOfDesk } from './desk.ts';
import { Draft, type Model, type Scene } from './draft.ts';
import { faultsOf, faultsOfWitness, movesOfStopped } from './faults.ts';
import { doWork, heardByJoiner, nextWork } from './joiner.ts';
import { looksAtShare, lostWithAll, nextCall, renew, work } from './keeper.ts';
import { counted, isLeft } from './ledger.ts';
import { connect, hasMet, heardHello, heardReport, lose } from './link.ts';
import { Moves, type ServerMove } from './server-moves.ts';
import { heardByServing, isWriting, ownSynced, propose } from './serving.ts';

/**
 * Groups of moves that are possible under the same conditions. Rare ones are only calculated when they are
 * possible.
 */
export type Group = 'own' | 'looks' | 'hears' | 'losesChannel' | 'losesLock' | 'timers' | 'races';

/** The step that waits for the channel to come back. Its timer can expire before or after that. */
const RACING = 'shrinking.hoping';

/** Returns the moves of one group, always in the same order. */
export function movesOf(group: Group, scene: Scene, model: Model): readonly ServerMove[] {
  const moves = new Moves(scene, model);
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
      moves.may('keeper: learns that the lock is lost', (draft) => lostWithAll(draft));
      break;
    case 'timers':
    case 'races':
      for (const timer of model.machines.timers(scene.own.machine))
        if (timer.includes(RACING) === (group === 'races'))
          moves.may(`timer ${timer.replace('xstate.after.', '')}`, (draft) => draft.fire(timer));
      break;
    default:
      return unreachable(group);
  }
  return moves.all;
}

function ownMoves(moves: Moves): void {
  faultsOfWitness(moves);
  if (!moves.scene.own.desk.isRunning) return movesOfStopped(moves);
  movesOfDesk(moves);
  movesOfKeeper(moves);
  movesOfReplication(moves);
  faultsOf(moves);
}

/** Returns this server's end of a new connection. */
export function connected(scene: Scene, model: Model): Draft {
  const draft = new Draft(scene, model, conduct);
  connect(draft);
  return draft;
}

function movesOfKeeper(moves: Moves): void {
  const { keeper } = moves.scene.own;
  const next = nextCall(moves.probe);
  if (next !== null && !looksAtShare(keeper)) moves.may(`keeper: ${next}`, work);
  moves.may('keeper: begins with a new block file', renew, { needs: 'formerFile' });
}

function movesOfReplication(moves: Moves): void {
  const { probe, scene, model } = moves;
  const next = nextWork(probe);
  if (next !== null) moves.may(`joiner: ${next.type}`, doWork);
  if (isWriting(probe)) moves.may('has synced its journal', ownSynced);
  const { pipeline } = scene.own.replication;
  if (pipeline === null || pipeline.isDraining || isWriting(probe)) return;
  if (isLeft(scene.ledger, model.setting, 'operations'))
    moves.may('takes an operation of a client', (draft) => {
      draft.ledger = counted(draft.ledger, model.setting, 'operations');
      propose(draft, draft.ledger.happened.operations);
    });
}

function movesOfFrames(moves: Moves): void {
  const { own, frame, lateFrame } = moves.scene;
  if (own.link.isUp && frame !== null)
    moves.may(`hears ${frame.type}`, (draft) => {
      draft.changeChannel({ type: 'taken', by: draft.me, isLate: false });
      hears(draft, frame);
    });
  if (lateFrame !== null)
    moves.may('hears a frame of a former connection', (draft) => {
      draft.changeChannel({ type: 'taken', by: draft.me, isLate: true });
      heardByServing(draft, lateFrame);
      heardByJoiner(draft, lateFrame);
    });
}

function hears(draft: Draft, frame: Frame): void {
  if (frame.type === 'hello') return heardHello(draft, frame.hello);
  if (!hasMet(draft)) return;
  switch (frame.type) {
    case 'state':
      return heardReport(draft, frame.report);
    case 'cannotClaim':
      return draft.tell({ type: 'peerCannotClaim', why: '' });
    case 'switchoverWanted':
      return draft.tell({ type: 'switchoverAsked', why: '' });
    case 'handover':
      return draft.tell({ type: 'handedOver', report: frame.report });
    case 'session':
      return draft.tell({ type: 'sessionOffered', session: frame.session, record: frame.record });
    default:
      heardByServing(draft, frame);
      heardByJoiner(draft, frame);
  }
}
