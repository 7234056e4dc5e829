/** Warms up the code of a takeover with temporary stores, before there is a real one. */
export { warmUpServer } from './warm-up.ts';
