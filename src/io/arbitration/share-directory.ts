/**
 * Opens files in the directory of the lock file, bypassing every cache of this machine and with permissions
 * for the users of both servers. System errors become sentences that name the file and the missing
 * permission.
 * Source: PROTOCOL.md §2 Write ("afresh"); REASONS.md M1 to M7.
 */
import { constants, type BigIntStats } from 'node:fs';
import { stat, type FileHandle, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { randomUUID } from 'node:crypto';
import { errorCode } from '../../base/index.ts';
import { UNKNOWN_MOUNT, UnsupportedError, type Mount, closeSoon, platform } from '../platform/index.ts';
import { arbitrationErrors, ShareError } from './errors.ts';

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR } = constants;
const DENIED: readonly (string | null)[] = ['EACCES', 'EPERM'];

export type FileAccess = 'read' | 'read and write' | 'create' | 'replace';

export class ShareDirectory {
  readonly path: string;
  /** Null until it is detected. */
  #mount: Mount | null = null;
  /** The flag that bypasses the cache, if this mount needs it. */
  #direct = 0;

  constructor(path: string) {
    this.path = path;
  }

  get mount(): Mount {
    return this.#mount ?? UNKNOWN_MOUNT;
  }

  /** Finds out how the directory is mounted. Rejects if the directory does not exist. */
  async detectMount(): Promise<void> {
    const mount = await platform.mountOf(this.path, (await this.#statDirectory()).dev);
    if (mount.kind !== this.#mount?.kind) this.#direct = await this.#directFlagFor(mount);
    this.#mount = mount;
  }

  get bypassesCache(): boolean {
    return this.#direct !== 0;
  }

  async #directFlagFor({ kind }: Mount): Promise<number> {
    const { directFlag, name } = platform;
    if (kind === 'local') return 0;
    if (directFlag === null) throw new UnsupportedError(name, 'remoteLock', this.path);
    if (kind !== 'unknown') return directFlag;
    // File systems on a shared disk allow direct access only to whole sectors. Their pairs run with a warning.
    const probe = join(this.path, `.direct-${randomUUID()}`);
    try {
      await writeFile(probe, 'x', { flag: O_RDWR | O_CREAT | O_EXCL | directFlag });
      return directFlag;
    } catch (error) {
      if (errorCode(error) === 'EINVAL') return 0;
      throw asPermissionError(error, this.path, 'read and write');
    } finally {
      await platform.remove(probe).catch(() => undefined);
    }
  }

  /** Opens an existing file for one use. */
  async open(path: string, access: 'read' | 'read and write', more = 0): Promise<FileHandle> {
    // An NFS client remembers which file a name led to, even if that file has been renamed since. Opening the
    // directory makes it ask the server. An unknown file system may do the same.
    const kind = this.#mount?.kind;
    if (kind === 'nfs' || kind === 'unknown') await (await platform.open(this.path, O_RDONLY)).close();
    return this.#open(path, (access === 'read' ? O_RDONLY : O_RDWR) | more, access);
  }

  /** Creates a file. Rejects with EEXIST if the other server was faster. */
  async make(path: string): Promise<void> {
    const directory = await this.#statDirectory();
    const file = await this.#open(path, O_RDWR | O_CREAT | O_EXCL, 'create');
    try {
      await grantAccess(file, directory);
      // The other server then runs as the directory's owner, who could not read a file of root.
      const isOwnerOnly = directory.uid !== 0n && (directory.mode & 0o022n) === 0n;
      if (isOwnerOnly && process.getuid?.() === 0)
        await file.chown(Number(directory.uid), Number(directory.gid)).catch(() => undefined);
    } finally {
      await file.close();
    }
  }

  /**
   * Reads up to `bytesMax` bytes; null if the file does not exist. A missing directory is a different case
   * and rejects.
   */
  async read(path: string, bytesMax: number, from = 0): Promise<Buffer | null> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.#readOnce(path, bytesMax, from);
      } catch (error) {
        if (errorCode(error) === 'ENOENT') {
          await this.#statDirectory();
          return null;
        }
        // The peer's new keeper has renamed a new file over this one in the meantime.
        if (errorCode(error) !== 'ESTALE' || attempt === 2) throw error;
      }
    }
  }

  /**
   * Adds missing permissions to a file that this user created under a narrower umask, or that an earlier
   * version created. Never rejects.
   */
  async fixPermissions(path: string): Promise<void> {
    try {
      const [file, directory] = await Promise.all([this.open(path, 'read'), this.#statDirectory()]);
      try {
        await grantAccess(file, directory);
      } finally {
        await file.close();
      }
    } catch {
      // The file does not exist yet, or belongs to another user. The first call that needs it reports that.
    }
  }

  /** Makes renames in the directory durable. */
  async sync(): Promise<void> {
    const handle = await platform.open(this.path, platform.directoryAccess);
    try {
      await handle.sync();
    } catch (error) {
      if (!NO_DIRECTORY_SYNC.includes(errorCode(error))) throw error;
    } finally {
      await handle.close();
    }
  }

  /**
   * Opens a file. On a network share it always uses O_DIRECT, so that each byte comes from the file server
   * and goes there. An NFS server then also grants no delegation. The other server would have to wait for one
   * if this machine were cut off.
   */
  async #open(path: string, flags: number, access: FileAccess): Promise<FileHandle> {
    try {
      return await platform.open(path, flags | this.#direct, FILE_MODE);
    } catch (error) {
      if (this.bypassesCache && errorCode(error) === 'EINVAL')
        throw new ShareError('LS_LOCK_CACHED', arbitrationErrors.LS_LOCK_CACHED(path));
      throw asPermissionError(error, path, access);
    }
  }

  async #statDirectory(): Promise<BigIntStats> {
    try {
      return await stat(this.path, { bigint: true });
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw asPermissionError(error, this.path, 'read');
      throw new ShareError('LS_LOCK_DIRECTORY', arbitrationErrors.LS_LOCK_DIRECTORY(this.path));
    }
  }

  async #readOnce(path: string, bytesMax: number, from: number): Promise<Buffer> {
    const file = await this.open(path, 'read');
    try {
      return await readUpTo(file, bytesMax, from);
    } finally {
      closeSoon(file);
    }
  }
}

/** The users of both servers write here, often through a common group. */
const FILE_MODE = 0o660;
/** Some network file systems have no fsync for directories, and make renames durable on their own. */
const NO_DIRECTORY_SYNC: readonly (string | null)[] = ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP'];

/**
 * Lets every user who may write in the directory write the file too, whatever this process's umask is,
 * because the other server may run as another user. A mount without owners keeps its own permissions.
 */
async function grantAccess(file: FileHandle, directory: BigIntStats): Promise<void> {
  const present = await file.stat({ bigint: true });
  const [group, others] = [directory.mode & 0o020n, directory.mode & 0o002n].map((bit) => bit !== 0n);
  const wanted = present.mode | (group === true ? 0o660n : 0o600n) | (others === true ? 0o666n : 0n);
  const isForeign = group === true && present.gid !== directory.gid;
  if (isForeign) await file.chown(Number(present.uid), Number(directory.gid)).catch(() => undefined);
  if (wanted !== present.mode) await file.chmod(Number(wanted & 0o777n)).catch(() => undefined);
}

/** Turns a permission error of the file system into a sentence. Other errors are returned unchanged. */
export function asPermissionError(error: unknown, path: string, access: FileAccess): unknown {
  const errno = errorCode(error);
  if (errno === 'EROFS')
    return new ShareError('LS_LOCK_READ_ONLY', arbitrationErrors.LS_LOCK_READ_ONLY(dirname(path)));
  if (!DENIED.includes(errno)) return error;
  // A file that will replace another has a random name, which means nothing to operators.
  const known = path.replace(/\.[0-9a-f]{16}\.new$/, '');
  const text = arbitrationErrors.LS_LOCK_DENIED(known, access, process.getuid?.() ?? null, errno ?? '');
  return new ShareError('LS_LOCK_DENIED', text);
}

export async function readUpTo(file: FileHandle, bytesMax: number, from = 0): Promise<Buffer> {
  const buffer = Buffer.alloc(bytesMax);
  let size = 0;
  while (size < bytesMax) {
    const { bytesRead } = await file.read(buffer, size, bytesMax - size, from + size);
    if (bytesRead === 0) break;
    size += bytesRead;
  }
  return buffer.subarray(0, size);
}

export async function writeAllAt(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, at, bytes.length - at, position + at);
    at += bytesWritten;
  }
}
