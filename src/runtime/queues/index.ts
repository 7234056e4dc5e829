/** The queues that operators declare in the profile. */
export { Declarations, type DeclarationsParts } from './declarations.ts';
export { DropTotals, type DropTotal } from './drop-totals.ts';
export { ExpirySweep, sweepOfQueues, type SweptQueue } from './expiry-sweep.ts';
export { queueRefusals } from './refusal.ts';
export { queuesFrom, type Queues } from './options.ts';
export { returnLetters, type ReturnedPiece } from './return-letters.ts';
