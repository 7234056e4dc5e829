/** Reads a text file that was written by hand or passed to a command. */
import fs from 'node:fs/promises';
import { errorCode, decodeText, whyUnreadable } from '../base/index.ts';

/** Limit for files of users and rules, of which a pair accepts 100,000 each. */
export const LARGE_FILE_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Rejects with one sentence if the file can't be read. Never blocks on a pipe. A server supplies its own
 * functions to read files.
 */
export async function readTextFile(
  file: string,
  { readFile, stat }: Pick<typeof fs, 'readFile' | 'stat'> = fs,
  bytesMax?: number,
): Promise<string> {
  try {
    const why = whyUnreadable(await stat(file), bytesMax);
    if (why !== null) throw new Error(why);
    return decodeText(await readFile(file));
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT') throw new Error('there is no such file', { cause: error });
    if (code === 'EACCES' || code === 'EPERM') throw new Error('this user may not read it', { cause: error });
    throw error;
  }
}
