/** A pair for other people's tests: `lockstep pair --temporary`. Source: docs/clients/testing.md. */
export { killActive } from './kill-active.ts';
export { runTemporaryPair } from './run.ts';
