/**
 * The files on the share: `lock.lck`, the relief files, the two blocks, and the note that a server leaves when
 * it stops. Every read is fresh, from the file server. Blocks are never locked, because locks on SMB are
 * mandatory and the peer must read them. Only the keeper's process uses this class. Clients wait for each
 * access during a claim, so every method makes as few calls as possible.
 * Source: PROTOCOL.md §1 (on the share), §2 Write, Keeper; REASONS.md A13, W5, M1 to M7.
 */
import { randomBytes } from 'node:crypto';
import { readdir, stat, type FileHandle } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { errorCode, nullIfMissing, type ServerName } from '../../base/index.ts';
import {
  SHARE_BLOCK_BYTES,
  type BlockContent,
  type BlockReading,
  COPY_BYTES,
  decodeBlock,
  decodeCopy,
  decodeNote,
  emptyContent,
  encodeBlock,
  encodeCopy,
  epoch,
  type Epoch,
  type Mark,
  NOTE_BYTES,
  type StopNote,
} from '../../core/pair/index.ts';
import { type Mount, platform, writeAll } from '../platform/index.ts';
import { arbitrationErrors, ShareError } from './errors.ts';
import { LockFile, orUnreadable } from './lock-file.ts';
import { asPermissionError, ShareDirectory, writeAllAt } from './share-directory.ts';
import { whyNotOpen } from './share-permissions.ts';

export type Blocks = Readonly<Record<ServerName, BlockReading>>;

/**
 * How often a damaged block is read before it counts as damaged. A block looks damaged while its writer is
 * between the two copies, and a writer finishes long before these attempts do.
 */
const DAMAGE_ATTEMPTS = 4;
const DAMAGE_PAUSE_MS = 5;
const RELIEF = '.after-';
const GENERATION = '.generation-';

export class ShareFiles {
  readonly #server: ServerName;
  readonly #lockFile: string;
  readonly #generation: number;
  readonly #directory: ShareDirectory;
  /** Device and inode of the block file that this process started with. */
  #ownFile: string | null = null;
  /** The lock file while this process holds the lock. */
  #locked: LockFile | null = null;

  constructor(server: ServerName, lockFile: string, generation = 0) {
    this.#generation = generation;
    this.#server = server;
    this.#lockFile = lockFile;
    this.#directory = new ShareDirectory(dirname(lockFile));
  }

  /** The mount as it was when this server's block was renewed. */
  get mount(): Mount {
    return this.#directory.mount;
  }

  get bypassesCache(): boolean {
    return this.#directory.bypassesCache;
  }

  /** Reads both blocks afresh. */
  async blocks(): Promise<Blocks> {
    const [primary, secondary] = await Promise.all([this.block('primary'), this.block('secondary')]);
    return { primary, secondary };
  }

  /** Reads one block afresh. */
  async block(server: ServerName): Promise<BlockReading> {
    for (let attempt = 1; ; attempt += 1) {
      const reading = decodeBlock(await this.#bytesOf(server));
      if (reading.kind !== 'damaged' || attempt === DAMAGE_ATTEMPTS) return reading;
      await pause(DAMAGE_PAUSE_MS);
    }
  }

  /** Reads this server's block afresh. Null if there is no file; no bytes if the disk can't read a good copy. */
  ownBytes(): Promise<Buffer | null> {
    return this.#bytesOf(this.#server).catch(emptyIfUnreadable);
  }

  /** A copy that the disk can't read counts as bad if the other one is good. */
  async #bytesOf(server: ServerName): Promise<Buffer | null> {
    const path = this.#blockPath(server);
    try {
      return await this.#directory.read(path, SHARE_BLOCK_BYTES);
    } catch (error) {
      if (errorCode(error) !== 'EIO') throw error;
      for (const from of [0, COPY_BYTES]) {
        const copy = await this.#directory.read(path, COPY_BYTES, from).catch(emptyIfUnreadable);
        if (copy !== null && decodeCopy(copy).kind === 'good') return copy;
      }
      throw error;
    }
  }

  /** Reads the mark through this file from now on. With `null`, each read opens the file itself. */
  locked(file: LockFile | null): void {
    this.#locked = file;
  }

  /**
   * Reads the mark afresh. Null if there is none, or if another process holds a lock that forbids reading
   * (SMB); a server that claims reads the mark once it has the lock. The file is opened as if to lock it, so
   * that a server without the permission finds out before it has to take over. `unreadable`: the disk reports
   * an error.
   */
  markOrUnreadable(): Promise<Mark | 'unreadable' | null> {
    return orUnreadable(this.#readMark());
  }

  /** For a caller that judges no claim by it. */
  async mark(): Promise<Mark | null> {
    const mark = await this.markOrUnreadable();
    return mark === 'unreadable' ? null : mark;
  }

  async #readMark(): Promise<Mark | null> {
    if (this.#locked !== null) return this.#locked.readMark();
    const file = await this.#openLock(this.#lockFile);
    if (file === null) return null;
    try {
      return await file.readMark();
    } catch (error) {
      if (errorCode(error) === 'EACCES') return null;
      throw error;
    } finally {
      file.closeSoon();
    }
  }

  /** Opens the lock file and creates it if necessary; both servers may do so at the same time. Takes no lock. */
  async openLock(): Promise<LockFile> {
    while (true) {
      const file = await this.#openLock(this.#lockFile);
      if (file !== null) return file;
      await this.#makeLock(this.#lockFile);
    }
  }

  /** Creates the relief file of a claim, unless it exists. */
  async makeRelief(of: Epoch): Promise<void> {
    const path = this.reliefPath(of);
    if ((await identityAt(path)) === null) await this.#makeLock(path);
  }

  /** Null if the file does not exist. Takes no lock. */
  openRelief(of: Epoch): Promise<LockFile | null> {
    return this.#openLock(this.reliefPath(of));
  }

  /** Returns the epochs that have a relief file. */
  async reliefs(): Promise<readonly Epoch[]> {
    return (await this.#numbersAfter(`${this.#lockFile}${RELIEF}`)).map((number) => epoch(number));
  }

  removeRelief(of: Epoch): Promise<void> {
    return platform.remove(this.reliefPath(of), { force: true });
  }

  /**
   * Gives this process a block file of its own: a complete copy of the present content, renamed over the old
   * file. A write that is still queued for the old file then hits a file that nobody reads. Does nothing if
   * the file is already this process's own and still in place. A block without a good copy stays as it is. Durable on
   * return. `isCheck`: leaves a usable file that has replaced this process's own. Otherwise two pairs with one lock
   * file would keep replacing each other's blocks.
   */
  async renewOwnBlock(isCheck = false): Promise<void> {
    const path = this.#blockPath(this.#server);
    if (this.#ownFile !== null && this.#ownFile === (await identityAt(path))) return;
    await this.#directory.detectMount();
    if ((await this.#newestGeneration()) < this.#generation)
      await this.#makeLock(`${path}${GENERATION}${this.#generation}`);
    const isReplaced = isCheck && this.#ownFile !== null && (await identityAt(path)) !== null;
    if (isReplaced && (await whyNotOpen(path)) === null) return;
    await this.#removeLeftovers();
    await this.#directory.fixPermissions(this.#lockFile);
    const bytes = await this.#bytesOf(this.#server);
    const reading = decodeBlock(bytes);
    const content =
      reading.kind === 'good' ? { announced: reading.announced, record: reading.record } : emptyContent;
    const isLost = reading.kind !== 'good' && bytes !== null;
    const isSettled = reading.kind === 'good' && reading.isSettled;
    if (this.#writesInPlace) await this.#writeInPlace(isLost || isSettled ? null : content);
    else await this.#install(isLost ? bytes : encodeBlock(content));
    this.#ownFile = await identityAt(path);
  }

  /** Writes both copies of this server's block (rule Renew). Durable on return. */
  async replaceOwnBlock(content: BlockContent): Promise<void> {
    await this.#directory.detectMount();
    await this.#newestGeneration();
    if (this.#writesInPlace) await this.#writeInPlace(content);
    else await this.#install(encodeBlock(content));
    this.#ownFile = await identityAt(this.#blockPath(this.#server));
  }

  get #writesInPlace(): boolean {
    return this.mount.kind === 'smb' || !platform.replacesOpenFiles;
  }

  /** Opens this server's own block to write copies into it. */
  async openOwnBlock(): Promise<OwnBlock> {
    const path = this.#blockPath(this.#server);
    return new OwnBlock(await this.#directory.open(path, 'read and write', platform.syncFlags?.all));
  }

  /**
   * Renames block files, so that an operator can examine them, and starts this server's own block again,
   * empty. Durable on return.
   */
  async moveAside(blocks: readonly ServerName[]): Promise<void> {
    for (const server of blocks) {
      const path = this.#blockPath(server);
      await platform.rename(path, `${path}.damaged-${Date.now().toString()}`).catch((error: unknown) => {
        throw asPermissionError(error, path, 'replace');
      });
    }
    await this.#directory.sync();
    if (blocks.includes(this.#server)) await this.renewOwnBlock();
  }

  /** Reads the note that a server left when it stopped, afresh. Null if there is no valid one. */
  async stopNote(server: ServerName): Promise<StopNote | null> {
    return decodeNote(await this.#directory.read(this.#notePath(server), NOTE_BYTES).catch(() => null));
  }

  /** Writes the note, durable on return. A note that was cut short is not valid. */
  async leaveStopNote(bytes: Uint8Array): Promise<void> {
    const path = this.#notePath(this.#server);
    if ((await identityAt(path)) === null) await this.#directory.make(path);
    const file = await this.#directory.open(path, 'read and write', platform.syncFlags?.all);
    try {
      await writeAll(file, [bytes], 0);
    } finally {
      await file.close();
    }
  }

  /**
   * Returns the newest generation of this server that has used the share. Rejects if that is not this machine, because
   * a block must have one writer (rule Replace).
   */
  async #newestGeneration(): Promise<number> {
    const newest = Math.max(0, ...(await this.#numbersAfter(this.#blockPath(this.#server) + GENERATION)));
    if (newest <= this.#generation) return newest;
    throw new ShareError('LS_LOCK_OLD_MACHINE', arbitrationErrors.LS_LOCK_OLD_MACHINE(newest));
  }

  /** Returns the numbers of the files whose names are `path` and a number. */
  async #numbersAfter(path: string): Promise<number[]> {
    const start = basename(path);
    return (await readdir(this.#directory.path))
      .map((name) => (name.startsWith(start) ? name.slice(start.length) : ''))
      .filter((number) => /^[1-9]\d{0,14}$/.test(number))
      .map(Number);
  }

  #notePath(server: ServerName): string {
    return `${this.#blockPath(server)}.stopped`;
  }

  #blockPath(server: ServerName): string {
    return `${this.#lockFile}.${server}`;
  }

  reliefPath(of: Epoch): string {
    return `${this.#lockFile}${RELIEF}${of}`;
  }

  #makeLock(path: string): Promise<void> {
    return this.#directory.make(path).catch((error: unknown) => {
      if (errorCode(error) !== 'EEXIST') throw error;
    });
  }

  /** Null if the file does not exist. */
  async #openLock(path: string): Promise<LockFile | null> {
    try {
      return new LockFile(path, await this.#directory.open(path, 'read and write'));
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
      await this.#directory.detectMount();
      return null;
    }
  }

  /**
   * Writes both copies of the block in place, because nothing may be renamed over a block on SMB. A client
   * that has the old file open, or had it open a moment ago, keeps reading that one under the same name. If
   * the file server refuses the rename, Linux deletes the old file first and may then fail, and the record is
   * lost. On Windows, any reader would prevent the rename. With `null`, only checks that the block can be opened.
   */
  async #writeInPlace(content: BlockContent | null): Promise<void> {
    const path = this.#blockPath(this.#server);
    if ((await identityAt(path)) === null) {
      await this.#directory.make(path);
      if (this.mount.kind === 'local') await this.#directory.sync();
    }
    const block = await this.openOwnBlock();
    try {
      if (content === null) return;
      await block.put(1, content);
      await block.put(2, content);
    } finally {
      await block.close();
    }
  }

  async #install(bytes: Uint8Array): Promise<void> {
    const path = this.#blockPath(this.#server);
    // A name never used before, because a write still queued for an earlier new file must not hit this one either.
    const fresh = `${path}.${randomBytes(8).toString('hex')}.new`;
    await this.#directory.make(fresh);
    const file = await this.#directory.open(fresh, 'read and write');
    try {
      await writeAllAt(file, bytes, 0);
      await file.sync();
    } finally {
      await file.close();
    }
    // A replacement that has started since then has either been seen here, or removes `fresh`.
    await this.#newestGeneration();
    await platform.rename(fresh, path).catch((error: unknown) => {
      throw asPermissionError(error, path, 'replace');
    });
    await this.#directory.sync();
  }

  async #removeLeftovers(): Promise<void> {
    const mine = `${basename(this.#blockPath(this.#server))}.`;
    for (const name of await readdir(this.#directory.path))
      if (name.startsWith(mine) && name.endsWith('.new'))
        await platform.remove(join(this.#directory.path, name), { force: true });
  }
}

/** This server's own block, opened for one run of rule Write, and closed after it and after any error. */
export class OwnBlock {
  readonly #file: FileHandle;

  /** `file`: must be opened with the platform's flag for synchronous writes. */
  constructor(file: FileHandle) {
    this.#file = file;
  }

  /** Durable on return. */
  put(copy: 1 | 2, content: BlockContent): Promise<void> {
    return writeAll(this.#file, [encodeCopy(content)], (copy - 1) * COPY_BYTES);
  }

  /** Every copy is already durable, so callers need not wait. */
  close(): Promise<void> {
    return this.#file.close().catch(() => undefined);
  }
}

function emptyIfUnreadable(error: unknown): Buffer {
  if (errorCode(error) !== 'EIO') throw error;
  return Buffer.alloc(0);
}

/** Identifies the file that a path leads to; null if there is none. */
async function identityAt(path: string): Promise<string | null> {
  const found = await stat(path, { bigint: true }).catch(nullIfMissing);
  return found === null ? null : `${found.dev}:${found.ino}`;
}
