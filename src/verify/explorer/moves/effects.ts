/**
 * Executes the effects of a server's state machine: starts work, makes calls and sends frames. Source:
 * `runtime/pair/driver.ts`.
 */
import { unreachable } from '../../../base/index.ts';
import { servingOf, type PairEffect } from '../../../core/pair/index.ts';
import { enqueueCall } from './calls.ts';
import type { EffectHandlers, MoveBuilder } from './move-builder.ts';
import { join, leaveSession } from './joiner.ts';
import { requestLock, requestRelease, requestWrite } from './keeper.ts';
import { report, reportNow, startHello, send } from './link.ts';
import {
  awaitLevel,
  beginSession,
  closeEpoch,
  endSession,
  proveJoiner,
  require,
  setDraining,
} from './active-server.ts';
import type { PendingWork } from '../world/world.ts';

/** Every change of state is broadcast. */
export const effectHandlers: EffectHandlers = { execute, changed: report };

const begin = (move: MoveBuilder, change: Partial<PendingWork>): void => {
  move.own.pending = { ...move.own.pending, ...change };
};

function execute(move: MoveBuilder, effect: PairEffect): void {
  switch (effect.type) {
    case 'askGateway':
      return begin(move, { probesGateway: true });
    case 'readShare':
      return enqueueCall(move, { type: 'read', wants: 'look' });
    case 'restJournal':
      endSession(move);
      leaveSession(move);
      return begin(move, { rests: true });
    case 'takeLock':
      return requestLock(move, effect.relief ?? null);
    case 'releaseLock':
      return requestRelease(move);
    case 'bindPorts':
      return begin(move, { binds: true });
    case 'writeRecord':
      return requestWrite(move, effect);
    case 'saveRecordSeen':
      return begin(move, { saves: [...move.own.pending.saves, effect.record] });
    case 'openEpoch':
      return begin(move, {
        opens: { epoch: effect.epoch, claimId: effect.claimId, inSync: effect.inSync },
      });
    case 'serve':
    case 'warn':
      return;
    case 'stopServing':
      return closeEpoch(move);
    case 'require':
      return require(move, effect.confirmed, effect.attempted);
    case 'beginSession':
      return beginSession(move, effect.session, effect.record);
    case 'endSession':
      return endSession(move);
    case 'proveJoiner':
      return proveJoiner(move);
    case 'awaitLevel':
      return awaitLevel(move);
    case 'tellNamed': {
      const session = servingOf(move.model.machines.snapshot(move.own.machine));
      if (session !== null) send(move, { type: 'named', session, record: effect.record });
      return;
    }
    case 'join':
      return join(move, effect.session, effect.record);
    case 'leaveSession':
      return leaveSession(move);
    case 'sayHello':
      return startHello(move);
    case 'tellCannotClaim':
      return send(move, { type: 'cannotClaim' });
    case 'tellHandover':
      return send(move, { type: 'handover', report: reportNow(move) });
    case 'drain':
      setDraining(move, true);
      return begin(move, { drains: true });
    case 'undrain':
      return setDraining(move, false);
    case 'dropChannel':
      return move.changeChannel({ type: 'cut' });
    default:
      return unreachable(effect);
  }
}
