/** Reads a password or token from the first line of a file, whatever program saved it. */
import { findUndecodedCharacter, decodeText, whyUnreadable } from '../../base/index.ts';
import { readFile, stat } from '../side-process/index.ts';

/**
 * Removes trailing white space, because it is invisible in an editor. Rejects with a sentence that names the file,
 * and never the password.
 */
export async function readPasswordFile(file: string): Promise<string> {
  const why = whyUnreadable(await stat(file));
  if (why !== null) throw new Error(`${file} can't be read: ${why}`);
  const text = decodeText(await readFile(file)).trimEnd();
  if (text === '') throw new Error(`${file} is empty. It must contain the password`);
  // Odd characters that can be typed may belong to the password.
  const odd = findUndecodedCharacter(text);
  if (odd !== null) throw new Error(`${file} has ${odd.name}: ${odd.remedy}`);
  if (/[\r\n]/.test(text)) throw new Error(`${file} has several lines. It must contain only the password`);
  return text;
}

/** Reads a token in the same way. No token contains quotes, but people write them around it. */
export const readTokenFile = async (file: string): Promise<string> =>
  (await readPasswordFile(file)).trim().replace(/^(["'])(.*)\1$/, '$2');
