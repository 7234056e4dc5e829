/** Reactions that apply rule Turn: whose turn it is to claim, by both hellos. Source: PROTOCOL.md §2 Turn, §3. */
import type { PairMemory } from './memory.ts';
import { turnOrder } from './turn.ts';
import type { ServerName } from './words.ts';

export type TurnAnswer = 'mine' | 'theirs' | 'nobody' | 'notNow';

/**
 * Decides from both hellos whether it is this server's turn to claim. `notNow`: the peer is active, or has
 * not left its role yet.
 */
export function turn(memory: PairMemory): TurnAnswer {
  const { met } = memory;
  if (met === null || met.theirs.report.present !== 'WAITING') return 'notNow';
  const { order } = turnOrder(met.mine, met.theirs);
  if (order.length === 0) return 'nobody';
  return order[memory.round % order.length] === memory.me ? 'mine' : 'theirs';
}

/** Returns true if this was the last turn of the round, so these hellos have led to no claim. */
export function isLastTurn({ met, round }: PairMemory): boolean {
  const length = met === null ? 0 : turnOrder(met.mine, met.theirs).order.length;
  return round + 1 >= length;
}

/** Explains in the log why neither server may claim. */
export function whyNobody(memory: PairMemory): string {
  if (memory.met === null) return memory.why;
  const { refusals } = turnOrder(memory.met.mine, memory.met.theirs);
  const told = (name: ServerName): string => `${name}: ${refusals[name] ?? 'may serve'}`;
  return `neither server may become active; ${told('primary')}; ${told('secondary')}`;
}
