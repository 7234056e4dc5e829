/**
 * Explores every run of the pair within given bounds. It runs the shipped state machine, rule Write and the
 * other rules of core/pair, in a small world of two stores, a share and a channel, in which anything can
 * happen next. If a run violates an invariant, it is printed. `world/`: the parts of a world. `moves/`: what
 * can happen next to one server. `states/`: worlds as numbers. `invariants/`: what must always hold. The
 * world is abstract: entries have no bytes, and there is no clock, no snapshot (journals are never trimmed),
 * no mark, no damaged block and no Force.
 */
export { Explorer, type Exploration, type Progress, type Violation } from './explore.ts';
export { rounds, type Round } from './rounds.ts';
export { CLAUSES, noBounds, type Bounds, type Clause, type ExplorerSettings } from './settings.ts';
export { transcript } from './transcript.ts';
export { checkLiveness } from './liveness.ts';
