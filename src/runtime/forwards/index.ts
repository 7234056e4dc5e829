/** Forwards: this server sends messages to other systems, and publishes what they send back. */
export { type ForwardStatus, type ForwardState, type MoveResult, type StandbyForwardsReport, type RefusalReason } from './desk.ts';
export { ForwardAdmin } from './forward-desk.ts';
export { forwardQueueName } from './flow.ts';
export { ForwardsPlugin } from './forwards-plugin.ts';
export { ForwardManager, forwardQueues } from './forwards.ts';
