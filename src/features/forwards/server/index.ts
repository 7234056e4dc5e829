/** Forwards in a running server: their start and their monitoring. */
export { ForwardMonitor } from './forward-monitor.ts';
export { forwardsPluginOf } from './open-forwards.ts';
export { pollStandbyForwards } from './standby-poll.ts';
