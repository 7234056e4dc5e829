/** Runs the pair: executes the effects of the state machine and talks to the peer. */
export { PairDriver } from './driver.ts';
export { type DriverDeps } from './wiring.ts';
export { type Successor } from './client-activation.ts';
