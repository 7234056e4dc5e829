/**
 * Makes files durable, including their names: a name is part of the directory, which needs a sync
 * of its own.
 * Source: PROTOCOL.md §2 Claim ("fdatasync journal and directory").
 */
import { constants, writevSync, fdatasyncSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { nullIfMissing } from '../../base/index.ts';
import { platform } from './current.ts';

const { O_RDWR, O_CREAT, O_TRUNC } = constants;
/** How long a call waits for another program to close a file, if it has another way. A takeover may be waiting. */
export const SHORT_WAIT_MS = 100;

/** Makes the names that were created, changed or removed in the directory durable. */
export async function fsyncDirectory(directory: string): Promise<void> {
  const handle = await platform.open(directory, platform.directoryAccess);
  try {
    await handle.sync();
  } finally {
    closeSoon(handle);
  }
}

/** Closes without waiting, because the file is durable or was only read. On a share, closing takes a round trip. */
export function closeSoon(handle: FileHandle): void {
  handle.close().catch(() => undefined);
}

/** Replaces the file in one step: readers see either the old text or the new one, complete. Durable when it fulfils. */
export async function writeFileDurably(path: string, text: string): Promise<void> {
  const fresh = `${path}.new`;
  // Opened without O_TRUNC, to keep the space that was reserved for it.
  const handle = await openDurable(fresh, O_CREAT);
  const bytes = Buffer.from(text);
  try {
    await writeAll(handle, [bytes], 0);
    if ((await handle.stat()).size > bytes.length) {
      await handle.truncate(bytes.length);
      await handle.sync();
    }
  } finally {
    closeSoon(handle);
  }
  await renameOrOverwrite(fresh, path, bytes);
}

export async function renameDurably(from: string, to: string, waitMs?: number): Promise<void> {
  await platform.rename(from, to, waitMs);
  await fsyncDirectory(dirname(to));
}

/**
 * Replaces a short text file with `fresh`, which is durable and contains `text`. While another program has either file
 * open, Windows refuses that, but may allow one write over the old text. Only a power cut can tear that write.
 */
export async function renameOrOverwrite(fresh: string, path: string, text: Uint8Array): Promise<void> {
  try {
    await platform.rename(fresh, path, SHORT_WAIT_MS);
  } catch (error) {
    if (!platform.isInUse(error)) throw error;
    const handle = await openDurable(path).catch(nullIfMissing);
    if (handle === null) return renameDurably(fresh, path);
    await overwrite(handle, text).finally(() => handle.close());
    return removeUnlessInUse(fresh);
  }
  await fsyncDirectory(dirname(path));
}

async function overwrite(handle: FileHandle, text: Uint8Array): Promise<void> {
  // Empty lines cover the rest of the old text, so that the file is also valid before it is truncated.
  const padded = Buffer.alloc(Math.max((await handle.stat()).size, text.length), '\n');
  padded.set(text);
  await writeAll(handle, [padded], 0);
  await handle.truncate(text.length);
  await handle.sync();
}

/** Removes a file or directory that does no harm if it stays because another program has it open. */
export const removeUnlessInUse = (path: string): Promise<void> =>
  platform.remove(path, { recursive: true, force: true }, SHORT_WAIT_MS).catch((error: unknown) => {
    if (!platform.isInUse(error)) throw error;
  });

/** Flushes a file whose library relies on synchronous writes, on a platform where those don't flush. */
export async function flushLibraryWrites(path: string): Promise<void> {
  if (platform.syncFlags !== null) return;
  const handle = await platform.open(path, 'r+');
  await handle.datasync().finally(() => handle.close());
}

/** Reserves the disk space that the next `writeFileDurably` of this file needs, for up to `size` bytes. */
export async function reserveDurably(path: string, size: number): Promise<void> {
  const handle = await openDurable(`${path}.new`, O_CREAT);
  try {
    if ((await handle.stat()).size < size) await writeAll(handle, [Buffer.alloc(size)], 0);
  } finally {
    closeSoon(handle);
  }
}

/** Opens a file for `writeAll`. Other writes to it are not durable on every platform. */
export const openDurable = (path: string, flags = 0): Promise<FileHandle> =>
  platform.open(path, O_RDWR | flags | (platform.syncFlags?.data ?? 0), 0o600);

/** Like `openDurable`, for a new file or one that is emptied. */
export const createDurable = (path: string): Promise<FileHandle> => openDurable(path, O_CREAT | O_TRUNC);

/** Writes all of `parts` one after the other, from `at` on. Durable when it fulfils, if the file is from `openDurable`. */
export async function writeAll(handle: FileHandle, parts: readonly Uint8Array[], at: number): Promise<void> {
  for (let left = parts, to = at; left.length > 0;) {
    const { bytesWritten } = await handle.writev(left, to);
    left = skipBytes(left, bytesWritten);
    to += bytesWritten;
  }
  if (platform.syncFlags === null) await handle.datasync();
}

/** Like `writeAll`, but blocks this thread until the data is on the disk. */
export function writeAllBlocking({ fd }: FileHandle, parts: readonly Uint8Array[], at: number): void {
  for (let left = parts, to = at; left.length > 0;) {
    const bytesWritten = writevSync(fd, left, to);
    left = skipBytes(left, bytesWritten);
    to += bytesWritten;
  }
  if (platform.syncFlags === null) fdatasyncSync(fd);
}

/** Returns `parts` without their first `size` bytes. */
function skipBytes(parts: readonly Uint8Array[], size: number): readonly Uint8Array[] {
  let rest = size;
  let complete = 0;
  for (const { length } of parts) {
    if (length > rest) break;
    rest -= length;
    complete += 1;
  }
  const [first, ...others] = parts.slice(complete);
  return first === undefined ? [] : [first.subarray(rest), ...others];
}
