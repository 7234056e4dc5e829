/** Forwards in a running server: their start and their monitoring. */
export { openForwards, forwardsPluginOf } from './open-forwards.ts';
