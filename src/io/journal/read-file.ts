/** Reads parts of a file, which the system may return in several steps. */
import type { FileHandle } from 'node:fs/promises';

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
