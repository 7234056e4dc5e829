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
  LS_ARCHIVE_TIMELINES: (numbers: string) =>
    `timelines ${numbers} each have an entry with that number. Choose one with --timeline; lockstep archive status shows their times`,
  LS_ARCHIVE_NOT_PROMOTED: (directory: string) =>
    `no second site has been promoted from ${directory}. lockstep archive promote does that`,
  LS_ARCHIVE_RESPONDS: (address: string) =>
    `nothing was promoted, because the first site may still be serving at ${address}. To move without a loss, add --planned. To promote regardless, add --anyway`,
  LS_ARCHIVE_MOVE: (why: string) => `the move can't start, because ${why}. Nothing was changed`,
  LS_ARCHIVE_NOT_RUNNING: (directory: string) =>
    `the archive in ${directory} is not running, or is frozen, and only it can reach the servers. Start it, and repeat the command`,
  LS_ARCHIVE_FIRST_SITE: (why: string) =>
    `a server of the first site is not ready: ${why}. lockstep archive status shows each server`,
  LS_ARCHIVE_PROMOTING: (directory: string) =>
    `another command is promoting, retiring or unretiring in ${directory}. Wait for it, or end it`,
  LS_ARCHIVE_PROMOTION_FILE: (path: string, why: string) =>
    `${path} can't be used: ${why}. Check its disk and its permissions. If it is damaged, see docs/operate/second-site.md`,
} as const;

type Code = keyof typeof archiveErrors;

export class ArchiveError extends CodedError<Code> {
  override name = 'ArchiveError';
}

export const archiveError = <C extends Code>(
  code: C,
  ...facts: Parameters<(typeof archiveErrors)[C]>
): ArchiveError => new ArchiveError(code, Reflect.apply(archiveErrors[code], undefined, facts) as string); // Each returns a text.
