/** Reads the contents of files in pieces. The content of a link is its target. */
import { constants, type BigIntStats } from 'node:fs';
import { errorCode } from '../../../base/index.ts';
import { LINK, type FileStat } from '../core/index.ts';
import type { Bytes } from '../../../ports/index.ts';
import type { FileContent } from '../ports.ts';
import { copyFile, lstat, open, readlink } from '../../../io/side-process/index.ts';

/** Hashing a piece of this size delays messages by a tenth of a millisecond. */
const PIECE_BYTES = 64 * 1024;
const READ = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export const fileStatOf = (stats: BigIntStats): FileStat => ({
  // Programs that unpack archives set a file's mtime. No program can set its ctime, the time of the last change.
  print: `${stats.size}:${stats.mtimeNs}:${stats.ctimeNs}:${stats.ino}`,
  size: Number(stats.size),
  rights: stats.isSymbolicLink() ? LINK : (Number(stats.mode) & 0o777).toString(8),
});

export async function readContent(path: string): Promise<FileContent> {
  const found = await lstat(path);
  if (!found.isSymbolicLink()) return { size: found.size, bytes: bytesOf(path) };
  const target = Buffer.from(await readlink(path));
  return { size: target.length, bytes: once(target) };
}

async function* bytesOf(path: string): Bytes {
  const file = await open(path, READ);
  try {
    for (let piece = await file.read(PIECE_BYTES); piece.length > 0; piece = await file.read(PIECE_BYTES))
      yield piece;
  } finally {
    await file.close();
  }
}

async function* once(bytes: Uint8Array): Bytes {
  yield bytes;
}

/** Copies a file; durable when it fulfils. */
export async function copyDurably(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE);
  const file = await open(to, 'r');
  await file.sync().finally(() => file.close());
}

export const errorCodeText = (error: unknown): string => errorCode(error) ?? String(error);
export const isNotFound = (error: unknown): boolean => errorCodeText(error) === 'ENOENT';
