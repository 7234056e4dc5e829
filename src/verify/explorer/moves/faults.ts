/** Faults of a server (the end of its process, its keeper or its lock) and the commands of its operator. */
import { entryText, firstOf, lengthOf } from '../world/journal.ts';
import { noPendingWork, linkDown, clearedStore, replicationIdle } from '../world/world.ts';
import { failJoin, generationOf } from './joiner.ts';
import type { MoveBuilder } from './move-builder.ts';
import { drop, loseKeeper, writeFates, type WriteFate } from './keeper.ts';
import { disconnect, reportNow, send } from './link.ts';
import type { Moves } from './server-moves.ts';
import { closeEpoch, giveUpPeer, isWriting, waitsForPeer } from './active-server.ts';
import { append, sync } from './store.ts';

export function movesOfStopped(moves: Moves): void {
  moves.may('starts', (move) => {
    move.own.pending = { ...noPendingWork, isRunning: true, run: move.own.pending.run === 0 ? 1 : 0 };
    move.emit({ type: 'started' });
  });
  // A store that has merely vanished may do no more than a cleared one.
  moves.fault('gets an empty store directory', 'wipes', (move) => {
    move.own.store = clearedStore(move.me, generationOf(move), move.own.store);
  });
}

export function faultsOf(moves: Moves): void {
  crashesOf(moves);
  keeperFaultsOf(moves);
  stallsOf(moves);
  damagesOf(moves);
  if (waitsForPeer(moves.probe)) moves.fault('finds the peer too slow', 'delays', giveUpPeer);
  const state = moves.probe.state();
  if (state === 'PASSIVE' || state === 'ACTIVE')
    moves.fault('is asked to switch over', 'switchovers', (move) => {
      if (state === 'PASSIVE') send(move, { type: 'switchoverWanted' });
      else move.emit({ type: 'switchoverAsked', why: '' });
    });
  moves.fault('is stopped', 'stops', (move) => {
    move.emit({ type: 'stopAsked', why: '' });
    sync(move);
    const { keeper, store } = move.own;
    const isForAny = move.without('stopNoteVersion');
    if (keeper.hold !== null)
      move.changeShare({ type: 'endLeft', server: move.me, journal: store.journal, isForAny });
    end(move, 'never');
  });
}

/** Every move belongs to a server, so these are listed with the primary's. */
export function faultsOfWitness(moves: Moves): void {
  const { me } = moves.inputs;
  if (me !== 'primary' || moves.model.settings.lock !== 'witness') return;
  moves.fault('has its witness emptied', 'emptyings', (move) =>
    move.changeShare({ type: 'emptied', server: me }),
  );
  moves.fault('has its witness damaged', 'witnessDamages', (move) =>
    move.changeShare({ type: 'damaged', server: me }),
  );
}

/** Data that was not synced can be lost from any entry on. */
function crashesOf(moves: Moves): void {
  const { store } = moves.inputs.own;
  const length = lengthOf(store.journal);
  for (let kept = store.durable; kept <= length; kept += 1)
    for (const fate of writeFates(moves.probe))
      moves.fault(
        `crashes${kept === length ? '' : `, and keeps ${kept} entries`}${fateText(fate)}`,
        'crashes',
        (move) => {
          if (move.model.settings.lock === 'kept') move.changeShare({ type: 'lockKept', server: move.me });
          end(move, fate);
          move.own.store = { ...store, journal: firstOf(store.journal, kept), durable: kept };
        },
      );
}

/** Rule Stall. The first entry of a claim that ends in this way is written, and never committed. */
function stallsOf(moves: Moves): void {
  const { pending } = moves.inputs.own;
  if (reportNow(moves.probe).isStalled !== true)
    moves.fault('has a disk that stalls', 'stalls', (move) => {
      if (pending.opens !== null) append(move, entryText(pending.opens, null));
      move.own.pending = { ...pending, opens: null };
      move.emit({ type: 'diskStalled', why: '' });
    });
  else if (!isWriting(moves.probe) && pending.saves.length === 0)
    moves.may('has a disk that answers again', (move) => move.emit({ type: 'diskRecovered' }));
}

/** Rule Repair. A store that is damaged still has its journal, and may claim. */
function damagesOf(moves: Moves): void {
  if (moves.inputs.own.store.isDamaged === true) return;
  moves.fault('finds its store damaged', 'damages', (move) => {
    move.own.store = { ...move.own.store, isDamaged: true };
    const { joiner, sender } = move.own.replication;
    if (joiner !== null) failJoin(move);
    else if (sender !== null) send(move, { type: 'damaged', session: sender.session });
  });
}

function keeperFaultsOf(moves: Moves): void {
  const { keeper } = moves.inputs.own;
  if (keeper.calls.length > 0 || keeper.hold !== null)
    for (const fate of writeFates(moves.probe))
      moves.fault(`keeper: fails${fateText(fate)}`, 'keeperFaults', (move) => loseKeeper(move, fate));
  // The keeper learns of it when it next accesses the share. Or it has released the lock of a frozen broker
  // itself, and does nothing more.
  if (keeper.hold !== null)
    moves.fault(
      'has its lock taken away',
      'revocations',
      (move) => move.changeShare({ type: 'lockFreed', server: move.me }),
      'lockHeld',
    );
}

const fateText = (fate: WriteFate): string => (fate === 'never' ? '' : ` (the copy: ${fate})`);

/** The process has ended. The store stays as it is. */
function end(move: MoveBuilder, fate: WriteFate): void {
  drop(move, fate);
  closeEpoch(move);
  disconnect(move);
  move.own.link = linkDown;
  move.own.pending = { ...noPendingWork, run: move.own.pending.run };
  move.own.replication = replicationIdle;
  move.own.machine = move.model.machines.first(move.me);
}
