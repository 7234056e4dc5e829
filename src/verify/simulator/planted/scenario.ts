/** The type of a scenario: the conditions under which a planted bug shows up. */
import type { SimPair } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';

/**
 * Adds faults to the random ones. Called before the pair starts. Returns a function that stops them when the
 * random faults end.
 */
export type FaultScenario = (pair: SimPair, random: SimRandom) => () => void;
export const noScenario: FaultScenario = () => () => undefined;
