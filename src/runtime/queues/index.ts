/** The queues that operators declare in the profile. */
export { QueueDeclarer } from './declarations.ts';
export { DropTotals } from './drop-totals.ts';
export { MessageExpirySweep, createExpirySweep, type SweptQueue } from './expiry-sweep.ts';
export { queueRefusals } from './refusal.ts';
export { queuesFrom, type QueueOptions } from './options.ts';
export { requeueDeadLetters } from './return-letters.ts';
