/** Measures and writes UTF-8. For short texts, a loop in JavaScript is faster than a call to native code. */

const SHORT = 48;

/** Returns the length of a string in UTF-8. */
export function textSize(text: string): number {
  const { length } = text;
  if (length > SHORT) return Buffer.byteLength(text);
  for (let n = 0; n < length; n += 1) if (text.charCodeAt(n) >= 0x80) return Buffer.byteLength(text);
  return length;
}

/** Writes the text, and returns the position after it. `size`: the result of `textSize`, or less to cut a long text. */
export function putText(bytes: Buffer, text: string, size: number, at: number): number {
  return (
    at + (size === text.length && putShortAscii(bytes, text, at) ? size : bytes.write(text, at, size, 'utf8'))
  );
}

/** Writes a text without measuring it first. Returns false, perhaps after a part of it, unless it is short and ASCII. */
export function putShortAscii(bytes: Buffer, text: string, at: number): boolean {
  const { length } = text;
  if (length > SHORT) return false;
  for (let n = 0; n < length; n += 1) {
    const code = text.charCodeAt(n);
    if (code >= 0x80) return false;
    bytes[at + n] = code;
  }
  return true;
}

/** Returns true if the text is ASCII, and the bytes have it at this position. */
export function isAsciiAt(bytes: Uint8Array, at: number, text: string): boolean {
  for (let n = 0; n < text.length; n += 1) {
    const code = text.charCodeAt(n);
    if (code >= 0x80 || bytes[at + n] !== code) return false;
  }
  return true;
}
