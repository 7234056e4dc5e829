/**
 * The errors of a store directory, in sentences for operators. The manual explains each code. Source: PROTOCOL.md §1,
 * §6.
 */
import { CodedError } from '../../base/index.ts';
import { isDiskFullError, remedyFor } from '../journal/index.ts';

/**
 * A store may hold messages that the other server is missing, and nothing in the store shows this. By rule Claim,
 * an active server has everything that was acknowledged. So a store may be discarded only while the other server
 * is active.
 */
const ONLY_THEN =
  'Start with an empty store.path only while the other server is active, because that server then has every message';

export const storeErrors = {
  LS_STORE_READABLE: (path: string) =>
    `Other users of this machine can read ${path}, which contains messages and password records, and Lockstep can't change its permissions. Make the server's user the owner, on a disk that supports permissions`,
  LS_STORE_BUSY: (root: string, pid: string) =>
    `the store ${root} is in use by process ${pid}. Stop that server first, or set a different store.path for this one`,
  LS_STORE_UNUSABLE: (path: string, why: string) =>
    `the store directory ${path} can't be used (${why}). ${why.includes('EROFS') ? 'It is mounted read-only. Mount it for writing, or check the disk' : 'Use a local disk, and give this user permission to write to it'}`,
  LS_STORE_NO_CURRENT: (root: string, stores: readonly string[]) =>
    `${root}/current is missing, but there are stores with messages (${stores.join(', ')}). Write the name of the right store into that file`,
  LS_STORE_IDENTITY: (file: string, why: string) =>
    `${file} can't be trusted: ${why}. Restore the file. ${ONLY_THEN}`,
  LS_STORE_NEWER: (path: string, program: string) =>
    `this release can't read the store ${path}, which was written by release ${program}. Nothing was changed. Start release ${program} or a later one`,
  LS_STORE_STATE: (path: string, why: string) =>
    isDiskFullError(why)
      ? `the state in ${path} can't be written, because the disk is full (${why}). ${remedyFor(why)}, then start the server again`
      : `the state in ${path} can't be used (${why}). ${remedyFor(why)}, then start the server again`,
  LS_STORE_ROOM: (path: string, why: string) =>
    `this server did not take over, because there is not enough disk space at ${path} for the data that a takeover writes (${why}). ${remedyFor(why)}, then start the server again`,
  LS_STORE_WRITE: (path: string, why: string) =>
    `a test write to ${path} failed (${why}). ${remedyFor(why)}, then start the server again`,
  LS_STORE_CLOSED: (path: string) => `the state in ${path} is closed`,
} as const;

export const damagedStateText = (path: string, why: string): string =>
  `the state in ${path} is damaged (${why}). Check the disk. A running server repairs it from the other one if it can: see "A damaged store" in docs/EMERGENCY.md`;

/** The store can't be opened, or can't be used as it is. `message` is a sentence for operators. */
export class StoreError extends CodedError<keyof typeof storeErrors> {
  override name = 'StoreError';
}
