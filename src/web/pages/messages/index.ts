/** The parts that the pages of queues, forwards and clients share. */
export { DeadLettersCard } from './dead-letters-card.tsx';
export { FailoverNote } from './failover-note.tsx';
export { ListPage } from './list-page.tsx';
export { MessagesCard } from './messages-card.tsx';
export { movedText, useOutcome, type Outcome } from './outcome.tsx';
export { useBrowsing } from './use-browsing.ts';
