/**
 * Runs a whole pair in virtual time. `simulate` runs it with faults from a seed and checks every guarantee.
 * `hunt` does the same with a planted bug.
 */
export { FAULT_NAMES, type FaultName } from './faults/index.ts';
export { FORWARD_CHOICES, type ForwardChoice } from './forwards/sim-forwards.ts';
export { LOCK_KINDS, type LockKind } from './pair/sim-pair.ts';
export { hunt, type Hunt } from './runs/hunt.ts';
export { PLANT_NAMES, PLANTED, type PlantName } from './planted/index.ts';
export { LIVENESS_MS, simulate, type SimulateOptions, type Verdict } from './runs/simulate.ts';
export { totalsOf, type Run, type Totals } from './runs/tally.ts';
