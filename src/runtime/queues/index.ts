/** The queues that operators declare in the profile. */
export { Declarations } from './declarations.ts';
export { DropTotals } from './drop-totals.ts';
export { ExpirySweep, sweepOfQueues, type SweptQueue } from './expiry-sweep.ts';
export { queueRefusals } from './refusal.ts';
export { queuesFrom, type Queues } from './options.ts';
export { returnLetters } from './return-letters.ts';
