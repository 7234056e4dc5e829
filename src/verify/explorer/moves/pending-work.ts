/**
 * Finishes the pending work of a server: receives a response, saves a record, or opens an epoch. Source:
 * `runtime/pair/driver.ts`.
 */
import { claimId, lockId, type PairFact } from '../../../core/pair/index.ts';
import { initialOf, pairNamed } from '../world/world.ts';
import type { MoveBuilder } from './move-builder.ts';
import type { Moves } from './server-moves.ts';
import { isIdle, openEpoch } from './active-server.ts';
import { sawRecord, sync } from './store.ts';

export function movesOfPendingWork(moves: Moves): void {
  const { pending } = moves.inputs.own;
  if (pending.probesGateway) {
    const complete = (move: MoveBuilder, factType: 'gatewayAnswered' | 'gatewaySilent'): void => {
      move.own.pending = { ...pending, probesGateway: false };
      move.emit({ type: factType });
    };
    moves.may('hears the gateway', (move) => complete(move, 'gatewayAnswered'));
    moves.may('does not hear the gateway', (move) => complete(move, 'gatewaySilent'), { isFault: true });
  }
  if (pending.rests)
    moves.may('has its journal at rest', (move) => {
      move.own.pending = { ...pending, rests: false };
      sync(move);
      const fresh = freshName(move);
      const ids = { claimId: claimId(fresh), pairId: pairNamed(fresh), lockId: lockId(`lock of ${fresh}`) };
      move.emit({ type: 'journalRested', ids });
    });
  if (pending.binds) {
    const complete = (move: MoveBuilder, fact: PairFact): void => {
      move.own.pending = { ...pending, binds: false };
      move.emit(fact);
    };
    moves.may('has its ports', (move) => complete(move, { type: 'portsBound' }));
    moves.may('does not get its ports', (move) => complete(move, { type: 'portsRefused', why: '' }), {
      isFault: true,
    });
  }
  const [record, ...saves] = pending.saves;
  if (record !== undefined)
    moves.may(`has saved record ${record.version}`, (move) => {
      move.own.pending = { ...pending, saves };
      sawRecord(move, record);
      if (saves.length === 0 || move.without('lastAnswer')) move.emit({ type: 'recordSaved' });
    });
  const { opens } = pending;
  if (opens !== null)
    moves.may(`has opened epoch ${opens.epoch}`, (move) => {
      move.own.pending = { ...pending, opens: null };
      openEpoch(move, opens, opens.inSync);
      move.emit({ type: 'epochOpened', store: move.view() });
    });
  if (pending.drains && isIdle(moves.probe))
    moves.may('is drained', (move) => {
      move.own.pending = { ...pending, drains: false };
      move.emit({ type: 'drained' });
    });
}

/**
 * Creates the ids that are random in the real program. Numbers that have reached the share, or are in a write
 * that still waits in the keeper, are taken. All others are forgotten and can be used again.
 */
function freshName(move: MoveBuilder): string {
  const waiting = move.own.keeper.calls.filter(
    (call) => call.type === 'write' && call.purpose === 'claim' && call.step.state.number === 0,
  );
  return `${initialOf(move.me)}${move.counters.claimsOf[move.me] + waiting.length}`;
}
