/** A pair for other people's tests: `lockstep pair --temporary`. Source: docs/clients/testing.md. */
export { killActive, startAgain, stopAndLeaveOff, type ServerChoice } from './control.ts';
export { runTemporaryPair } from './run.ts';
