/** Checks the invariants for every new world. The part of a server is only checked once. */
import { required, SERVERS, type ServerName } from '../../base/index.ts';
import {
  protectedPair,
  commitsAlone,
  invariants,
  noSplitBrain,
  type InvariantInput,
} from './invariants/index.ts';
import { COUNTERS, PRIMARY, SECONDARY, SHARE } from './states/world-parts.ts';
import { Tuples } from './states/tuples.ts';
import type { Worlds } from './states/worlds.ts';
import type { Machines } from './world/machines.ts';

/** The result for one server. */
const [HOLDS, HOLDS_AND_COMMITS_ALONE, BROKEN] = [0, 1, 2];

export class InvariantChecker {
  readonly #worlds: Worlds;
  readonly #index = new Tuples(4);
  readonly #results: number[] = [];
  readonly #pairs = new Tuples(3);
  readonly #pairResults: boolean[] = [];
  readonly #machines: Machines;

  constructor(worlds: Worlds, machines: Machines) {
    this.#worlds = worlds;
    this.#machines = machines;
  }

  holds(number: number): boolean {
    const primary = this.#resultFor(number, 'primary');
    const secondary = this.#resultFor(number, 'secondary');
    const areBothAlone = primary === HOLDS_AND_COMMITS_ALONE && secondary === HOLDS_AND_COMMITS_ALONE;
    return primary !== BROKEN && secondary !== BROKEN && !areBothAlone && this.#pairHolds(number);
  }

  /** Describes the violations of a world. */
  brokenIn(number: number): Readonly<{ statement: string; what: string }> | null {
    for (const me of SERVERS)
      for (const { statement, broken } of invariants) {
        const what = broken(this.#inputFor(number, me));
        if (what !== null) return { statement, what };
      }
    const { statement, broken } = noSplitBrain;
    const { primary, secondary } = this.#worlds.world(number);
    const what = broken(primary, secondary);
    if (what !== null) return { statement, what };
    const unprotected = protectedPair;
    const why = unprotected.broken(this.#worlds.world(number), this.#machines);
    return why === null ? null : { statement: unprotected.statement, what: why };
  }

  #pairHolds(number: number): boolean {
    const { next } = this.#pairs;
    next[0] = this.#worlds.part(number, PRIMARY);
    next[1] = this.#worlds.part(number, SECONDARY);
    next[2] = this.#worlds.part(number, SHARE);
    const before = this.#pairs.count;
    const index = this.#pairs.add();
    if (index === before) {
      const { broken } = protectedPair;
      this.#pairResults.push(broken(this.#worlds.world(number), this.#machines) === null);
    }
    return required(this.#pairResults[index], 'a verdict');
  }

  #resultFor(number: number, me: ServerName): number {
    const { next } = this.#index;
    next[0] = me === 'primary' ? 0 : 1;
    next[1] = this.#worlds.part(number, me === 'primary' ? PRIMARY : SECONDARY);
    next[2] = this.#worlds.part(number, SHARE);
    next[3] = this.#worlds.part(number, COUNTERS);
    const before = this.#index.count;
    const index = this.#index.add();
    if (index === before) this.#results.push(evaluate(this.#inputFor(number, me)));
    return required(this.#results[index], 'a verdict');
  }

  #inputFor(number: number, me: ServerName): InvariantInput {
    const { share, counters, [me]: own } = this.#worlds.world(number);
    return { me, own, share, counters };
  }
}

function evaluate(input: InvariantInput): number {
  if (invariants.some(({ broken }) => broken(input) !== null)) return BROKEN;
  return commitsAlone(input.own) ? HOLDS_AND_COMMITS_ALONE : HOLDS;
}
