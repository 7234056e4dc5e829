/**
 * Reads directories and syncs files with blocking calls, which scan 100,000 files in a second or two. Use it in a
 * thread of its own, where no message waits for it.
 */
import { createHash } from 'node:crypto';
import {
  closeSync,
  constants,
  fdatasyncSync,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  type Dirent,
} from 'node:fs';
import { join } from 'node:path';
import { LINK, type FileStat } from '../core/index.ts';
import { errorCodeText, isNotFound, fileStatOf } from './contents.ts';

/** An entry of a directory. */
export type DirectoryEntry = Readonly<{
  name: string;
  kind: 'file' | 'folder' | 'link' | 'other';
  /** Set for files and links; null if the entry has just been removed. */
  seen: FileStat | null;
  /** The target of a link. */
  target: string;
}>;

export type DirectoryEntries = Readonly<{
  some: readonly DirectoryEntry[];
  /** True if no more entries follow. */
  isAll: boolean;
}>;

/**
 * `rights`: who may use the directory, apart from the server's user. That user always has access, and can differ
 * between the servers.
 */
export type DirectoryFingerprint = Readonly<{ print: string; rights: string; code: string }>;

export interface DirectoryReader {
  /**
   * For each directory, returns a fingerprint that changes when its names change, or when another directory
   * takes its place. If the disk refuses, returns the error code instead.
   */
  prints(paths: readonly string[]): Promise<readonly DirectoryFingerprint[]>;
  /** Returns some entries of a directory, starting at `from`; 0 reads the directory again. */
  entries(path: string, from: number): Promise<DirectoryEntries>;
  /**
   * Returns the hash of a file's content. Null if the file is not the one in `seen`, has changed meanwhile or
   * was removed.
   */
  digest(path: string, stat: FileStat): Promise<string | null>;
  /**
   * Makes the content of these files durable. Links become durable with their names, and removed files need
   * nothing.
   */
  sync(paths: readonly string[]): Promise<void>;
}

/** Number of entries in one reply. The receiving thread handles them in a fraction of a millisecond. */
const ENTRIES = 200;
const PIECE_BYTES = 1024 * 1024;
const READ = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export class BlockingReader implements DirectoryReader {
  readonly #listings = new Map<string, readonly Dirent[]>();
  #piece: Buffer | null = null;

  async prints(paths: readonly string[]): ReturnType<DirectoryReader['prints']> {
    return paths.map((path) => {
      try {
        const { mtimeNs, birthtimeNs, ino, mode } = lstatSync(path, { bigint: true });
        const rights = ((Number(mode) & 0o77) | 0o700).toString(8);
        // A disk may reuse the inode number of a removed directory, so the time of creation is part of the fingerprint.
        return { print: `${mtimeNs}:${birthtimeNs}-${ino}`, rights, code: '' };
      } catch (error) {
        return { print: '', rights: '', code: errorCodeText(error) };
      }
    });
  }

  async entries(path: string, from: number): Promise<DirectoryEntries> {
    const names =
      (from === 0 ? null : this.#listings.get(path)) ?? readdirSync(path, { withFileTypes: true });
    const isAll = from + ENTRIES >= names.length;
    if (isAll) this.#listings.delete(path);
    else this.#listings.set(path, names);
    return { some: names.slice(from, from + ENTRIES).map((entry) => entryOf(path, entry)), isAll };
  }

  async digest(path: string, stat: FileStat): Promise<string | null> {
    try {
      if (stat.rights === LINK) return createHash('sha256').update(readlinkSync(path)).digest('hex');
      const file = openSync(path, READ);
      try {
        return this.#digestOf(file, stat);
      } finally {
        closeSync(file);
      }
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  }

  async sync(paths: readonly string[]): Promise<void> {
    for (const path of paths) {
      let file: number;
      try {
        file = openSync(path, READ);
      } catch {
        continue;
      }
      try {
        fdatasyncSync(file);
      } finally {
        closeSync(file);
      }
    }
  }

  #digestOf(file: number, { print: fingerprint }: FileStat): string | null {
    // Text after a space in a fingerprint describes how the file is read.
    const isSame = (): boolean =>
      fileStatOf(fstatSync(file, { bigint: true })).print === fingerprint.split(' ', 1)[0];
    if (!isSame()) return null;
    const digest = createHash('sha256');
    const piece = (this.#piece ??= Buffer.alloc(PIECE_BYTES));
    for (let size = readSync(file, piece); size > 0; size = readSync(file, piece))
      digest.update(piece.subarray(0, size));
    return isSame() ? digest.digest('hex') : null;
  }
}

function entryOf(directory: string, entry: Dirent): DirectoryEntry {
  const { name } = entry;
  if (entry.isDirectory()) return { name, kind: 'folder', seen: null, target: '' };
  if (!entry.isFile() && !entry.isSymbolicLink()) return { name, kind: 'other', seen: null, target: '' };
  const kind = entry.isFile() ? 'file' : 'link';
  try {
    const path = join(directory, name);
    const stat = fileStatOf(lstatSync(path, { bigint: true }));
    return { name, kind, seen: stat, target: stat.rights === LINK ? readlinkSync(path) : '' };
  } catch {
    return { name, kind, seen: null, target: '' };
  }
}
