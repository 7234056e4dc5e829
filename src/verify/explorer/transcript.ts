/** Prints the transcript of a run, with one line for each step of a state machine, and for each move without one. */
import type { Violation } from './explore.ts';
import type { NamedMove } from './states/worlds.ts';

export function transcript({ statement, what, trace }: Violation): string[] {
  return [`Broken after ${trace.length} moves: ${statement}.`, `  ${what}`, '', ...trace.flatMap(linesOf)];
}

/** For example `12 primary    hears hello                    | channelUp: WAITING.met → WAITING.resting`. */
function linesOf(move: NamedMove, n: number): string[] {
  const head = `${String(n + 1).padStart(4)} ${(move.server ?? '').padEnd(9)} ${move.isFault ? '✗' : ' '} ${move.what}`;
  const steps = move.steps.map(({ server, fact, before, after }) => {
    const who = server === move.server ? '' : `${server} `;
    return `${who}${fact}: ${before}${before === after ? '' : ` → ${after}`}`;
  });
  if (steps.length === 0) return [head];
  return steps.map((step, at) => `${(at === 0 ? head : '').padEnd(64)} | ${step}`);
}
