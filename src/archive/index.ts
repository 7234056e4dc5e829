/** The archive: a process that keeps base backups and all committed entries of a pair, and what commands do with them. */
export {
  readTimelines,
  requireArchive,
  requireSpace,
  sizeOf,
  UNFINISHED,
  type Timeline,
} from './directory.ts';
export { archiveError } from './errors.ts';
export {
  followArchive,
  hasEndOfFirstSite,
  liveProgress,
  lookAtServers,
  obedienceOf,
  type Sighting,
} from './first-site.ts';
export { messageRate } from './message-rate.ts';
export { checkMove, endOfMove } from './planned-move.ts';
export {
  changePromotion,
  readPromotedPosition,
  readPromotion,
  type PromotedPosition,
  type Promotion,
  type SavePromotion,
} from './promotion.ts';
export type { Progress } from './restored-state.ts';
export { runArchive } from './run-archive.ts';
export type { ArchiveAccess } from './server-link.ts';
export { readLocalStatus, readProgress, type ArchiveProgress, type LocalStatus } from './status.ts';
export { findTarget, type Before, type Target } from './target.ts';
export { verifyTimeline } from './verify.ts';
export { writeBackupAt, type WrittenBackup } from './write-backup.ts';
export { lastIndexed, missingIn } from './trace/coverage.ts';
export type { TracedMessage } from './trace/search.ts';
export { trace, type TraceReport } from './trace/trace.ts';
export { withReplay, type Period, type Replay } from './replay/find-removed.ts';
export { withLostMessages } from './replay/lost-messages.ts';
