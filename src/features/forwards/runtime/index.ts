/** Forwards: this server sends messages to other systems, and publishes what they send back. */
export { withOtherProfile, type ForwardStatus, type StandbyForwardsReport } from './forward-status.ts';
export { ForwardAdmin } from './forward-admin.ts';
export { forwardQueueName } from './flow-meter.ts';
export { ForwardsPlugin } from './forwards-plugin.ts';
export { boundsOf as forwardBoundsOf, ForwardManager, forwardQueues } from './forward-manager.ts';
export { backlogOf, deadLetterOwnerOf } from './shown-queues.ts';
export { forwardClientId } from './mqtt/broker-connection.ts';
