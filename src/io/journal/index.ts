/**
 * Implements the port `Journal` on the disk of one store: segment files, their recovery, and the tails that
 * were cut.
 */
export { linkCutTails } from './cut-tail.ts';
export {
  isDiskFullError,
  isUnreadable,
  JournalCorruptError,
  journalErrors,
  remedyFor,
  storageErrorReason,
} from './errors.ts';
export { readArchivedSegment, readSegmentStart } from './archived-segment.ts';
export { createJournal, openJournal, type JournalPaths } from './open-journal.ts';
export { RETAIN_FOR_ARCHIVE, type JournalOptions } from './options.ts';
export { Segment, segmentName } from './segment.ts';
export { trimDamage } from './trim-damage.ts';
