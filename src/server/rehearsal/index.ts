/** Warms up the code of a takeover with temporary stores, before there is a real one. */
export { rehearse, type RehearsalParts } from './rehearse.ts';
