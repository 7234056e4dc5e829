/**
 * The errors of a journal's files, in sentences for operators. The manual explains each code. Source: PROTOCOL.md §2
 * Ack, Tail.
 */
import { errorCode, errorText } from '../../base/index.ts';
import { JournalError } from '../../ports/index.ts';

export const journalErrors = {
  LS_JOURNAL_DAMAGED: (file: string, offset: number, why: string) =>
    `the journal is corrupt in ${file} at byte ${offset}: ${why}. Check the disk`,
  LS_JOURNAL_FAILED: (what: string, file: string, why: string) =>
    `${what} ${file} failed (${reasonOf(why)}), so it is unknown where the journal ends. ${remedyFor(why)}, then start the server again`,
  LS_JOURNAL_CLOSED: (directory: string) => `the journal in ${directory} is closed`,
} as const;

/** An append, sync or cut failed, or came after one that had. Source: PROTOCOL.md §2 Ack. */
export class JournalStoppedError extends JournalError {
  override readonly code: 'LS_JOURNAL_FAILED' | 'LS_JOURNAL_CLOSED';

  constructor(code: 'LS_JOURNAL_FAILED' | 'LS_JOURNAL_CLOSED', text: string) {
    super(text);
    this.code = code;
  }
}

/** Stored bytes have changed on the disk. The error names the file and the byte. */
export class JournalCorruptError extends Error {
  override name = 'JournalCorruptError';
  readonly code = 'LS_JOURNAL_DAMAGED';
  readonly file: string;
  readonly offset: number;
  readonly why: string;

  constructor(file: string, offset: number, why: string) {
    super(journalErrors.LS_JOURNAL_DAMAGED(file, offset, why));
    this.file = file;
    this.offset = offset;
    this.why = why;
  }
}

/** How systems report a full disk. */
const DISK_FULL_TEXTS = [
  'ENOSPC',
  'EDQUOT',
  'No space left on device',
  'Disk quota exceeded',
  'MDB_MAP_FULL',
];

/** `why`: the result of `storageErrorReason`. */
export const isDiskFullError = (why: string): boolean => DISK_FULL_TEXTS.some((text) => why.includes(text));

const reasonOf = (why: string): string => (isDiskFullError(why) ? `the disk is full: ${why}` : why);

/** A server keeps this much free for itself. If the disk is still full, other programs have used up that space too. */
export function remedyFor(why: string): string {
  if (isDiskFullError(why)) return 'Free at least 256 MiB there';
  if (/ENOMEM|Cannot allocate memory/.test(why)) return 'Give the server more memory';
  return /E[MN]FILE|Too many open files/.test(why) ? 'Raise the limit for open files' : 'Check the disk';
}

export const storageErrorReason = (error: unknown): string => errorCode(error) ?? errorText(error);

/** Returns true for the ways in which systems report a bad sector, or a wrong checksum of their own. */
export const isUnreadable = (error: unknown): boolean =>
  ['EIO', 'EBADMSG', 'ENODATA'].includes(storageErrorReason(error));
