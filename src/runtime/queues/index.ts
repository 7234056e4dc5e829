/** The queues that operators declare, in the profile or with a command. */
export { QueueDeclarer } from './queue-declarer.ts';
export { DropTotals } from './drop-totals.ts';
export { MessageExpirySweep, createExpirySweep, type SweptQueue } from './message-expiry.ts';
export { queueRefusals } from './refusal.ts';
export { QUEUES_MAX, queueOptionsOf, queuesFrom, type QueueOptions } from './options.ts';
export { requeueDeadLetters } from './requeue-dead-letters.ts';
