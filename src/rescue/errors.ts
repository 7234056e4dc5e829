/** Error messages about a backup and about the directory to which it is restored. */
import { CodedError, pluralText } from '../base/index.ts';

export const rescueErrors = {
  LS_BACKUP_DAMAGED: (file: string, why: string) =>
    `${file} is not a complete backup: ${why}. Nothing was changed. Use another backup`,
  LS_BACKUP_FILE: (file: string, why: string) =>
    `${file} can't be read: ${why}. Nothing was changed. Backups are readable only by their owner, so run this command as that user or as root`,
  LS_BACKUP_NEWER: (file: string, program: string) =>
    `this release can't read ${file}, which was created by release ${program}. Nothing was changed. Install release ${program} or a later one`,
  LS_RESTORE_THERE: (root: string, entries: number) =>
    `${root} already has a store with ${pluralText(entries, 'entry', 'entries')}. Nothing was changed. To set that store aside and restore the backup in its place, add --replace`,
} as const;

export class RescueError extends CodedError<keyof typeof rescueErrors> {
  override name = 'RescueError';
}
