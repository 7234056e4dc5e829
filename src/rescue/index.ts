/**
 * Recovers data after a failure, from backups and from stores that were set aside. Works on files, whether or not
 * a server is running.
 */
export { archiveOf, BACKUP_START, readArchive } from './archive.ts';
export {
  isLaterOp,
  matchesTopicFilter,
  salvageMessages,
  type SalvagedMessage,
  type SalvageSource,
  type SalvageSummary,
} from './salvage.ts';
export { restoreBackup } from './restore.ts';
