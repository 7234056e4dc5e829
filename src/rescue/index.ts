/**
 * Recovers data after a failure, from backups and from stores that were set aside. Works on files, whether or not
 * a server is running.
 */
export { backupOf, BACKUP_START, withMachineFiles, type BackupHead } from './backup-format.ts';
export { checkBackup, readBackup, readBackupHead, readMachineFiles } from './read-backup.ts';
export { JournalMessageReader } from './journal-message-reader.ts';
export type { MachineFiles, SavedFile, SavedMachine } from './machine-files.ts';
export { readRestoreNote, removeRestoreNote, writeRestoreNote, type RestoreNote } from './restore-note.ts';
export {
  isLaterOp,
  matchesTopicFilter,
  salvageMessages,
  type SalvagedMessage,
  type SalvageSummary,
} from './salvage.ts';
export { findSetAside, markDecided, type SetAsideItem } from './salvage-items.ts';
export { restoreBackup } from './restore.ts';
