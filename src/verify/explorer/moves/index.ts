/** Determines what can happen next to one server, in the terms of the model. */
export { type Model, type TraceStep } from './move-builder.ts';
export { readsShare } from './keeper.ts';
export { counted, isWithinBound } from './bound-counters.ts';
export { connected, movesOf, type Group } from './moves.ts';
export { type Need, type ServerMove } from './server-moves.ts';
