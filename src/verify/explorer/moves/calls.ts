/** Calls to the keeper, in order. */
import type { MoveBuilder } from './move-builder.ts';
import type { Call } from '../world/world.ts';

/** If the same call is made again, the result of the older one is not reported. */
export function enqueueCall(move: MoveBuilder, call: Call): void {
  const { keeper } = move.own;
  const isCheck = (one: Call): boolean => one.type === 'read' && one.wants === 'look';
  const older = isCheck(call) ? keeper.calls.filter((one) => !isCheck(one)) : keeper.calls;
  const calls = move.without('lastAnswer') ? older : older.map((one) => outdatedBy(call, one));
  move.own.keeper = { ...keeper, calls: [...calls, call] };
}

const outdatedBy = (call: Call, older: Call): Call =>
  (older.type === 'lock' || older.type === 'write') && older.type === call.type && older.isLast
    ? { ...older, isLast: false }
    : older;
