/** Reads text files as UTF-8, or as their byte-order mark says. Source: WHATWG Encoding Standard, "decode". */
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

/** Maximum size of files that people write, and of certificates. */
export const TEXT_BYTES_MAX = 1024 * 1024;

/**
 * Returns why a file must not be opened, in words that follow its name; null if it is a file of a sensible
 * size. `stats`: from Node's `stat`.
 */
export function whyUnreadable(
  stats: Readonly<{ size: number; isFile: () => boolean; isDirectory: () => boolean; isFIFO: () => boolean }>,
  bytesMax = TEXT_BYTES_MAX,
): string | null {
  if (stats.isDirectory()) return 'it is a directory, not a file';
  // Opening it would block until another program writes to it.
  if (stats.isFIFO()) return 'it is a pipe, not a file';
  if (!stats.isFile()) return 'it is a device, not a file';
  return stats.size > bytesMax ? `it has ${stats.size} bytes, but the maximum is ${bytesMax}` : null;
}

/** Bytes that can't be decoded become U+FFFD. They do no harm in comments, and `findUndecodedCharacter` finds them in values. */
export function decodeText(bytes: Uint8Array): string {
  const text = legacyHookDecode(bytes);
  // YAML does not take a carriage return alone for a line end.
  return text.includes('\n') ? text : text.replaceAll('\r', '\n');
}

export const encodingOf = (bytes: Uint8Array): string => getBOMEncoding(bytes) ?? 'utf-8';

/**
 * Encodes a text as `original` is encoded, with the same mark and line ends, and with the same bytes in comments that could
 * not be decoded. Returns null if that would change bytes that the text does not show.
 */
export function encodeTextLike(original: Uint8Array, text: string): Uint8Array | null {
  const old = Buffer.from(original);
  const encoding = getBOMEncoding(old);
  const before = legacyHookDecode(old);
  const endsLinesWithReturn = !before.includes('\n') && before.includes('\r');
  const encode = (one: string): Buffer | null => {
    const whole =
      (encoding === null ? '' : '\ufeff') + (endsLinesWithReturn ? one.replaceAll('\n', '\r') : one);
    if (encoding === 'utf-16le') return Buffer.from(whole, 'utf16le');
    return encoding === 'utf-16be' ? Buffer.from(whole, 'utf16le').swap16() : withCommentsOf(old, whole);
  };
  return encode(decodeText(old))?.equals(old) === true ? encode(text) : null;
}

const UNDECODED_COMMENT = /(#[^#\r\n\ufffd]*\ufffd[^\r\n]*)/;

/** Encodes the text as UTF-8. Returns null if it has an undecoded comment that `old` does not have. */
function withCommentsOf(old: Buffer, text: string): Buffer | null {
  const comments = new Map<string, Buffer>();
  for (const raw of old.toString('latin1').split(/[\r\n]/)) {
    const line = Buffer.from(raw, 'latin1');
    const [before = '', comment] = line.toString().split(UNDECODED_COMMENT);
    if (comment !== undefined) comments.set(comment, line.subarray(Buffer.byteLength(before)));
  }
  const parts = text
    .split(UNDECODED_COMMENT)
    .map((part, n) => (n % 2 === 0 ? Buffer.from(part) : comments.get(part)));
  return parts.every((part) => part !== undefined) ? Buffer.concat(parts) : null;
}
