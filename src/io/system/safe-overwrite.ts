/**
 * Makes overwriting safe for commands that write a file for an operator: they replace only files that they wrote
 * themselves.
 */
import { open, stat } from 'node:fs/promises';

/** Longer than any mark that Lockstep writes. */
const START_BYTES = 4096;

/**
 * True if there is a file whose start `isOurs` does not recognise. An empty file, a terminal or a pipe has
 * nothing to lose.
 */
export async function isForeignFile(path: string, isOurs: (start: string) => boolean): Promise<boolean> {
  const found = await stat(path).catch(() => null);
  if (found === null || !found.isFile() || found.size === 0) return false;
  const file = await open(path, 'r').catch(() => null);
  if (file === null) return true;
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(START_BYTES), 0, START_BYTES, 0);
    return !isOurs(buffer.toString('utf8', 0, bytesRead));
  } finally {
    await file.close();
  }
}
