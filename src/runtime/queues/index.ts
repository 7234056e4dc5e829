/** The queues that operators declare in the profile. */
export { Declarations, type DeclarationsParts } from './declarations.ts';
export { DropTotals, type DropTotal } from './drop-totals.ts';
export { queuesFrom, type Queues } from './options.ts';
export { returnLetters, type ReturnedPiece } from './return-letters.ts';
