/** Swaps addresses in text files, between the form on this disk and the form that both servers know. */
import { createHash } from 'node:crypto';
import type { FileContent } from '../ports.ts';
import { open, readFile } from '../../../io/side-process/index.ts';

export type TextSwap = Readonly<{ isIn: (path: string) => boolean; swap: (text: string) => string }>;

/** Larger files count as data, not text. */
const BYTES_MAX = 1024 * 1024;

/**
 * Returns the other form of a file. Null if the file is not text or if one of its forms is too large; it then
 * has only one form. Addresses have the same bytes in UTF-8, Latin-1 and similar encodings, so all of these
 * are read with one byte a character. Only UTF-16 uses two, and marks that in its first bytes.
 */
export async function swappedForm(file: string, size: number, { swap }: TextSwap): Promise<Buffer | null> {
  if (size > BYTES_MAX) return null;
  const bytes = await readFile(file);
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe && bytes.length % 2 === 0 ? 'utf16le' : 'latin1';
  if (encoding === 'latin1' && bytes.includes(0)) return null;
  const other = Buffer.from(swap(bytes.toString(encoding)), encoding);
  return Math.max(bytes.length, other.length) > BYTES_MAX ? null : other;
}

export const digestOfBytes = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

export const contentOfBytes = (bytes: Uint8Array): FileContent => ({
  size: bytes.length,
  bytes: (async function* () {
    yield bytes;
  })(),
});

/** Durable when it fulfils. */
export async function writeAndSync(file: string, bytes: Uint8Array): Promise<void> {
  const handle = await open(file, 'w', 0o600);
  try {
    await handle.appendFile(bytes);
    await handle.sync();
  } finally {
    await handle.close();
  }
}
