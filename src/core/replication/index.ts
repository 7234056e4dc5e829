/** The contents of the journal, and how two journals are reconciled. Uses no files and no sockets. */
export {
  claimIdIn,
  lastSeqOf,
  neededBytes,
  ENTRY_HEAD_BYTES,
  openEntry,
  readEntries,
  readEntry,
  sizeOfEntry,
  sealEntry,
  viewEntries,
  type Entry,
  type EntryKind,
} from './entry.ts';
export { keyValuesIn, putKeyValue } from './chunk.ts';
export { endOf, epochAt, epochsThrough, sharedEpochs } from './epoch-table.ts';
export { positionAfter, journalStart, type JournalPosition } from './position.ts';
export { commonPoint, type JoinerJournal, type ServingJournal } from './tail.ts';
export {
  awaitsDecision,
  DECIDED_LINE,
  mayBeLoss,
  parseTailNote,
  tailNoteLine,
  type TailEvidence,
  type TailNote,
} from './tail-note.ts';
