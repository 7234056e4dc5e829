/** The archive: a process that keeps base backups and all committed entries of a pair, and what commands do with them. */
export { readTimelines, requireArchive, sizeOf, type Timeline } from './directory.ts';
export type { Progress } from './restored-state.ts';
export { runArchive } from './run-archive.ts';
export type { ArchiveAccess } from './server-link.ts';
export { readLocalStatus, type LocalStatus } from './status.ts';
export { findTarget, type Before } from './target.ts';
export { verifyTimeline } from './verify.ts';
export { writeBackupAt } from './write-backup.ts';
export { lastIndexed, missingIn } from './trace/coverage.ts';
export type { TracedMessage } from './trace/search.ts';
export { trace, type TraceReport } from './trace/trace.ts';
