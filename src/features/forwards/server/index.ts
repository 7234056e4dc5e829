/** Forwards in a running server: their start, their monitoring and doctor's checks. */
export { checkForwardReachability } from './forward-checks.ts';
export { openForwards, forwardsPluginOf } from './open-forwards.ts';
