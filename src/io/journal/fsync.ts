/**
 * Makes files durable with fsync or O_DSYNC, including their names: a name is part of the directory, which needs a sync
 * of its own.
 * Source: PROTOCOL.md §2 Claim ("fdatasync journal and directory").
 */
import { constants, writevSync } from 'node:fs';
import { open, rename, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';

const { O_RDWR, O_CREAT, O_TRUNC, O_DSYNC } = constants;

/** Makes the names that were created, changed or removed in the directory durable. */
export async function fsyncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    closeSoon(handle);
  }
}

/** Closes without waiting, because the file is durable or was only read. */
function closeSoon(handle: FileHandle): void {
  handle.close().catch(() => undefined);
}

/** Replaces the file in one step: readers see either the old text or the new one, complete. Durable when it fulfils. */
export async function writeFileDurably(path: string, text: string): Promise<void> {
  const fresh = `${path}.new`;
  // Opened without O_TRUNC, to keep the space that was reserved for it.
  const handle = await open(fresh, O_RDWR | O_CREAT | O_DSYNC, 0o600);
  try {
    const bytes = Buffer.from(text);
    await writeAll(handle, [bytes], 0);
    if ((await handle.stat()).size > bytes.length) {
      await handle.truncate(bytes.length);
      await handle.sync();
    }
  } finally {
    closeSoon(handle);
  }
  await rename(fresh, path);
  await fsyncDirectory(dirname(path));
}

/** Reserves the disk space that the next `writeFileDurably` of this file needs, for up to `size` bytes. */
export async function reserveDurably(path: string, size: number): Promise<void> {
  const handle = await open(`${path}.new`, O_RDWR | O_CREAT | O_DSYNC, 0o600);
  try {
    if ((await handle.stat()).size < size) await writeAll(handle, [Buffer.alloc(size)], 0);
  } finally {
    closeSoon(handle);
  }
}

/**
 * Opens an existing file so that each write is durable when it fulfils, as if fdatasync had followed. This
 * takes one trip to a worker thread and back instead of two.
 */
export const openDurable = (path: string): Promise<FileHandle> => open(path, O_RDWR | O_DSYNC);

/** Like `openDurable`, for a new file or one that is emptied. */
export const createDurable = (path: string): Promise<FileHandle> =>
  open(path, O_RDWR | O_CREAT | O_TRUNC | O_DSYNC, 0o600);

/** Writes all of `parts` one after the other, from `at` on. The system may take them in several steps. */
export async function writeAll(handle: FileHandle, parts: readonly Uint8Array[], at: number): Promise<void> {
  for (let left = parts, to = at; left.length > 0;) {
    const { bytesWritten } = await handle.writev(left, to);
    left = skipBytes(left, bytesWritten);
    to += bytesWritten;
  }
}

/** Like `writeAll`, but blocks this thread until the data is on the disk. */
export function writeAllBlocking({ fd }: FileHandle, parts: readonly Uint8Array[], at: number): void {
  for (let left = parts, to = at; left.length > 0;) {
    const bytesWritten = writevSync(fd, left, to);
    left = skipBytes(left, bytesWritten);
    to += bytesWritten;
  }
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

/** Reads up to `size` bytes, from `at` on. The result is shorter if the file ends. */
export const readAll = (handle: FileHandle, at: number, size: number): Promise<Buffer> =>
  readInto(handle, at, Buffer.allocUnsafeSlow(size));

/** Fills `bytes` from the file, and returns the part that was filled. */
export async function readInto(handle: FileHandle, at: number, bytes: Buffer): Promise<Buffer> {
  let done = 0;
  while (done < bytes.length) {
    const { bytesRead } = await handle.read(bytes, done, bytes.length - done, at + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return bytes.subarray(0, done);
}
