/**
 * Calls of Node that wait for a disk, a share, a name service or a CPU, and occupy one of Node's threads
 * meanwhile. Servers run them in the side process. Commands have no side process, and make the same calls
 * themselves.
 */
import { pbkdf2, scrypt } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import {
  access,
  chmod,
  copyFile,
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readFile,
  readlink,
  rmdir,
  stat,
  statfs,
  symlink,
  utimes,
  writeFile,
  type FileHandle,
} from 'node:fs/promises';
import { promisify } from 'node:util';
import { fsyncDirectory, platform, writeFileDurably } from '../platform/index.ts';

/** Open files, by number. */
const files = new Map<number, FileHandle>();
const opened = { count: 0 };

function fileOf(number: number): FileHandle {
  const file = files.get(number);
  if (file === undefined) throw new Error('the process that had this file open has exited');
  return file;
}

/** Calls for open files, with the file's number as the first argument. */
const FILE_CALLS = {
  /** Reads up to `size` bytes, from `at` on. Null continues after the previous read. */
  readSome: async (file: number, size: number, at: number | null): Promise<Buffer> => {
    const { buffer, bytesRead } = await fileOf(file).read(Buffer.allocUnsafe(size), 0, size, at);
    return buffer.subarray(0, bytesRead);
  },
  /** Writes all bytes after those written before. */
  append: (file: number, bytes: Uint8Array): Promise<void> => fileOf(file).appendFile(bytes),
  stats: (file: number) => fileOf(file).stat(),
  chmodFile: (file: number, mode: number): Promise<void> => fileOf(file).chmod(mode),
  chownFile: (file: number, uid: number, gid: number): Promise<void> => fileOf(file).chown(uid, gid),
  sync: (file: number): Promise<void> => fileOf(file).sync(),
  close: async (file: number): Promise<void> => {
    const handle = fileOf(file);
    files.delete(file);
    await handle.close();
  },
} as const;

export const CALLS = {
  access,
  chmod,
  copyFile,
  isBeingWritten: platform.isBeingWritten,
  link,
  lstat,
  mkdir,
  readdir: (path: string, encoding?: BufferEncoding): Promise<string[]> => readdir(path, encoding),
  readFile,
  readlink: (path: string): Promise<string> => readlink(path),
  rename: platform.rename,
  rm: platform.remove,
  rmdir: (path: string): Promise<void> => rmdir(path),
  stat,
  statfs: (path: string) => statfs(path),
  symlink,
  syncDirectory: fsyncDirectory,
  utimes,
  writeDurably: writeFileDurably,
  writeFile,
  openFile: async (path: string, flags: string | number, mode?: number): Promise<number> => {
    const file = await open(path, flags, mode);
    opened.count += 1;
    files.set(opened.count, file);
    return opened.count;
  },
  ...FILE_CALLS,
  addressesOf: (name: string, family: number, hints: number) => lookup(name, { all: true, family, hints }),
  pbkdf2: promisify(pbkdf2),
  scrypt: (
    password: Uint8Array,
    salt: Uint8Array,
    length: number,
    options: Readonly<{ N: number; r: number; p: number; maxmem: number }>,
  ): Promise<Buffer> =>
    new Promise((settle, reject) =>
      scrypt(password, salt, length, options, (error, hash) =>
        error === null ? settle(hash) : reject(error),
      ),
    ),
} as const;

export type Calls = typeof CALLS;
