/**
 * The errors of the share, the lock file and its keeper, as messages for operators. The manual explains each code.
 * Source: PROTOCOL.md §2 Keeper; REASONS.md B11.
 */
import { CodedError, errorCode, errorText } from '../../base/index.ts';
export const arbitrationErrors = {
  LS_LOCK_LOST: (path: string, why: string, kind: string) =>
    `The lock on ${path} was lost: ${why}. The server acquires it again as soon as possible. If this happens repeatedly, check the ${kind}.`,
  LS_LOCK_DIRECTORY: (directory: string) =>
    `the directory of the lock file, ${directory}, does not exist. Mount the share, or correct lock.file`,
  LS_LOCK_SHARE: (path: string, why: string) =>
    `${path} can't be used (${why}). Check the mount, its permissions and its free space`,
  LS_LOCK_DENIED: (path: string, access: string, user: number | null, errno: string) =>
    `this server's user${user === null ? '' : ` (uid ${user})`} has no permission to ${access} ${path} (${errno}). Give this permission to the users of both servers, through a common group or the mount options`,
  LS_LOCK_READ_ONLY: (directory: string) =>
    `${directory} can't be used (EROFS), because it is mounted read-only. Mount the share with rw, and check that the file server exports it for writing`,
  LS_LOCK_CACHED: (path: string) =>
    `the mount does not allow direct reads (O_DIRECT) of ${path}, and this machine's cache may be out of date. Mount the share as described in docs/setup/share.md, with a newer kernel if necessary`,
  LS_LOCK_UNKNOWN_MOUNT: (path: string, bypassesCache: boolean) =>
    `${path} is on a file system that Lockstep does not know. ${bypassesCache ? "It is read like a share, past this machine's cache" : 'It refuses direct reads, so the record may come from an outdated cache'}. Use NFSv4, SMB 3 or a witness.`,
  LS_LOCK_LOCAL: (path: string, option: string) =>
    `The share is mounted with ${option}, so the other server can acquire the lock on ${path} at the same time. Mount it without that option.`,
  LS_LOCK_SHARE_HANGS: (path: string, ms: number) =>
    `the share at ${path} has not responded for ${Math.round(ms)} ms. Check the file server and the network to it`,
  LS_LOCK_REPLACED: (path: string) =>
    `${path} was deleted or replaced while it was in use. Never delete the lock file while a server is running`,
  LS_LOCK_BLOCK_RENEWED: (path: string) =>
    `${path} was damaged, deleted or out of date, and this server has written it again. If this happens again, check the disk of the file server.`,
  LS_LOCK_OLD_MACHINE: (generation: number) =>
    `this machine no longer writes to the share, because another one has replaced it (generation ${generation}). Stop this server and keep it off. If no other machine runs as this server, for example after a rebuild from an older backup, write ${generation} to the .generation file of its profile and restart it (docs/operate/replace.md)`,
  LS_LOCK_STORE_HELD: (directory: string, pid: string) =>
    `the previous lock keeper (process ${pid}) still holds ${directory}/keeper.lock. It is waiting for the share, which is not responding, and exits when the share responds`,
  LS_LOCK_STORE: (path: string, why: string) =>
    `${path} can't be used (${why}). Use a local disk for the store directory, and give this user permission to write to it`,
  LS_LOCK_KEEPER_ENDED: (how: string) => `the lock keeper stopped unexpectedly (${how})`,
  LS_LOCK_KEEPER_SILENT: (pid: number, ms: number, kind: string) =>
    `the lock keeper (process ${pid}) has not responded for ${Math.round(ms)} ms. ${kind === 'share' ? 'The share may be hanging' : 'This machine may be overloaded'}`,
  LS_LOCK_KEEPER_STARTING: (pid: number, ms: number) =>
    `the lock keeper (process ${pid}) is still starting after ${Math.round(ms)} ms. This machine may be overloaded`,
  LS_LOCK_KEEPER_STUCK: (path: string, pid: number) =>
    `The share at ${path} is not responding. Lock keeper ${pid} is waiting for it and can't be stopped until it responds. Check the file server and the network to it.`,
  LS_LOCK_KEEPER_START: (program: string, why: string) =>
    `the lock keeper can't be started (${program}: ${why}). Check the installation`,
  LS_LOCK_BROKER_SILENT: (ms: number) =>
    `the lock keeper released the lock, because the server had sent no heartbeat for ${Math.round(ms)} ms`,
  LS_LOCK_SERVER_FROZEN: (pid: number) =>
    `The server (process ${pid}) is frozen and the other server is active. The lock keeper kills the frozen server, so that no client waits for it. The server is then restarted`,
  LS_LOCK_UNREACHABLE: (why: string) => `This server could not take over now: ${why}`,
} as const;

export type ArbitrationErrorCode = keyof typeof arbitrationErrors;

/** An operation on the share or on one of its files failed. `message` is for operators. */
export class ShareError extends CodedError<ArbitrationErrorCode> {
  override name = 'ShareError';
}

/** Describes any error. Those of a file system get the file's name and a remedy. */
export function describeShareError(error: unknown, path: string): string {
  if (error instanceof ShareError) return error.message;
  return arbitrationErrors.LS_LOCK_SHARE(path, errorCode(error) ?? errorText(error));
}
