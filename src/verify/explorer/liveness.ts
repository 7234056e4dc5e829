/**
 * Checks liveness: the pair can reach ACTIVE and PASSIVE from every world within the bounds once faults stop. It
 * searches backwards through the moves that are not faults. The exploration must be complete. Source: PROTOCOL.md
 * §3; REASONS.md B.
 */
import { assert } from '../../base/index.ts';
import { COUNTERS } from './states/world-parts.ts';
import { isProtected, type Explorer, type Violation } from './explore.ts';

export type LivenessResult = Readonly<{
  /** Number of worlds that were checked: those with claims left. */
  checked: number;
  violation: Violation | null;
}>;

/** One claim, and one that fails. */
export const CLAIMS_TO_SPARE = 2;

export function checkLiveness(explorer: Explorer): LivenessResult {
  assert(explorer.expanded === explorer.states, 'the search for the way back needs a complete exploration');
  const canRecover = recoverable(explorer);
  const { bounds } = explorer.model.settings;
  let checked = 0;
  for (let number = 0; number < explorer.states; number += 1) {
    if (claimsIn(explorer, number) > bounds.claims - CLAIMS_TO_SPARE) continue;
    checked += 1;
    if (canRecover[number] === 1) continue;
    const statement = 'from every world ACTIVE with PASSIVE can be reached once faults stop';
    const what = 'it cannot be reached from here';
    return { checked, violation: { statement, what, trace: explorer.trace(number) } };
  }
  return { checked, violation: null };
}

const claimsIn = ({ worlds }: Explorer, number: number): number =>
  worlds.parts.counterSets.at(worlds.part(number, COUNTERS)).happened.claims;

/** 1 for each world from which the pair can become protected. */
function recoverable(explorer: Explorer): Uint8Array {
  const { states, edges, model } = explorer;
  const { starts, sources } = backwards(explorer);
  const found = new Uint8Array(states);
  const left: number[] = [];
  const find = (number: number): void => {
    if (found[number] === 1) return;
    found[number] = 1;
    left.push(number);
  };
  for (let number = 0; number < states; number += 1)
    if (isProtected(explorer.worlds, number, model)) find(number);
  for (let to = left.pop(); to !== undefined; to = left.pop())
    for (let n = starts[to] ?? 0; n < (starts[to + 1] ?? edges.to.length); n += 1) find(sources[n] ?? 0);
  return found;
}

/** For each world, those that lead to it: `sources` from `starts[it]` to `starts[it + 1]`. */
function backwards({ states, edges }: Explorer): { starts: Uint32Array; sources: Uint32Array } {
  const starts = new Uint32Array(states + 1);
  for (let n = 0; n < edges.to.length; n += 1) add(starts, edges.to.at(n) + 1);
  for (let n = 1; n <= states; n += 1) starts[n] = (starts[n] ?? 0) + (starts[n - 1] ?? 0);
  const next = starts.slice();
  const sources = new Uint32Array(edges.to.length);
  for (let n = 0; n < edges.to.length; n += 1) {
    const to = edges.to.at(n);
    sources[next[to] ?? 0] = edges.from.at(n);
    add(next, to);
  }
  return { starts, sources };
}

const add = (numbers: Uint32Array, at: number): void => {
  numbers[at] = (numbers[at] ?? 0) + 1;
};
