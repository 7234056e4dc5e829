/** Error messages about an archive and its directory. */
import { bytesText, CodedError } from '../base/index.ts';

export const archiveErrors = {
  LS_ARCHIVE_DIRECTORY: (directory: string, why: string) =>
    `${directory} can't be used as an archive: ${why}. Check --directory`,
  LS_ARCHIVE_BUSY: (directory: string) =>
    `another lockstep archive serve is already using ${directory}. Stop that one, or choose another directory`,
  LS_ARCHIVE_NEWER: (path: string) =>
    `${path} was written by a later release. Install the release that the pair runs`,
  LS_ARCHIVE_OTHER_PAIR: (directory: string) =>
    `${directory} belongs to another pair, or to this one before it was started afresh. Keep it, and start this archive with a new directory`,
  LS_ARCHIVE_FULL: (directory: string, free: number) =>
    `the disk of ${directory} has only ${bytesText(free)} free. Make space on it`,
  LS_ARCHIVE_DAMAGED: (path: string, why: string) =>
    `${path} is damaged: ${why}. Earlier moments can still be restored, and so can those from the next base backup on`,
  LS_ARCHIVE_INDEX: (why: string) =>
    `the index for traces can't be written: ${why}. No message is lost by that`,
  LS_ARCHIVE_INDEX_DAMAGED: (path: string, why: string) =>
    `${path} is damaged: ${why}. Delete it, and it is written again`,
  LS_ARCHIVE_DIFFERS: (earlier: string, later: string) =>
    `${earlier} and the entries after it don't give the same state as ${later}. Run lockstep store check on the pair, and report this as a bug if it finds nothing`,
  LS_ARCHIVE_NOT_COVERED: (target: string, nearest: string) =>
    `the archive does not cover ${target}. ${nearest}`,
  LS_ARCHIVE_AMBIGUOUS: (time: string, why: string, entries: string) =>
    `${time} is not one point in the journal, because ${why}. Name an entry instead${entries}`,
} as const;

type Code = keyof typeof archiveErrors;

export class ArchiveError extends CodedError<Code> {
  override name = 'ArchiveError';
}

export const archiveError = <C extends Code>(
  code: C,
  ...facts: Parameters<(typeof archiveErrors)[C]>
): ArchiveError => new ArchiveError(code, Reflect.apply(archiveErrors[code], undefined, facts) as string); // Each returns a text.
