/** Forwards: this server sends messages to other systems, and publishes what they send back. */
export { type ForwardSight, type ForwardState, type Moved, type StandbyReport, type Word } from './desk.ts';
export { ForwardDesk } from './forward-desk.ts';
export { queueOf } from './flow.ts';
export { ForwardsPlugin } from './forwards-plugin.ts';
export { Forwards, queuesOf } from './forwards.ts';
