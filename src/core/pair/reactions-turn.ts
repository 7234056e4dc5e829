/** Reactions that apply rule Turn: whose turn it is to claim, by both hellos. Source: PROTOCOL.md §2 Turn, §3. */
import type { ServerName } from '../../base/index.ts';
import type { PairContext } from './context.ts';
import { mustKeepStore } from './formats.ts';
import { turnOrder } from './turn.ts';

export type TurnDecision = 'mine' | 'theirs' | 'nobody' | 'notNow';

/**
 * Decides from both hellos whether it is this server's turn to claim. `notNow`: the peer is active, has
 * not left its role yet, or is so old that the operator must first choose a way to upgrade (rule Formats).
 */
export function whoseTurn(context: PairContext): TurnDecision {
  const { met } = context;
  if (met === null || met.theirs.report.present !== 'WAITING') return 'notNow';
  if (mustKeepStore(met.mine, met.theirs)) return 'notNow';
  const { order } = turnOrder(met.mine, met.theirs);
  if (order.length === 0) return 'nobody';
  return order[context.round % order.length] === context.me ? 'mine' : 'theirs';
}

/** Returns true if this was the last turn of the round, so these hellos have led to no claim. */
export function isLastTurn({ met, round }: PairContext): boolean {
  const length = met === null ? 0 : turnOrder(met.mine, met.theirs).order.length;
  return round + 1 >= length;
}

/** Explains in the log why neither server may claim. */
export function whyNeitherMayClaim(context: PairContext): string {
  if (context.met === null) return context.why;
  const { refusals } = turnOrder(context.met.mine, context.met.theirs);
  const describe = (name: ServerName): string => `${name}: ${refusals[name] ?? 'may serve'}`;
  return `neither server may become active; ${describe('primary')}; ${describe('secondary')}`;
}
