/**
 * Turns payloads, and other text that clients have chosen, into text for people: plain, as JSON or in hex. The result
 * has no character that controls a terminal, changes the writing direction or is invisible. Also runs in the browser.
 */

export const PAYLOAD_FORMATS = ['auto', 'text', 'json', 'hex'] as const;
export type PayloadFormat = (typeof PAYLOAD_FORMATS)[number];

/** Deeper JSON stays on one line, and larger JSON stays as it is, because indentation multiplies the size. */
const JSON_DEPTH_MAX = 12;
const JSON_BYTES_MAX = 256 * 1024;
const HEX_LINE_BYTES = 16;
const PREVIEW_LENGTH = 80;

const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;
const UNPRINTABLE_IN_LINES = /[^\P{C}\t\n]|[\p{Zl}\p{Zp}]/gu;
const SHORT_ESCAPES: Readonly<Partial<Record<string, string>>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Returns one line, with escapes such as `\n` and `\u001b`. For topics, names and properties. */
export const visibleText = (text: string): string => text.replaceAll(UNPRINTABLE, escaped);

/**
 * `auto` chooses JSON, text or hex by the content. `json` gives text if the payload is not JSON. In text, `\xff` is a
 * byte that is not UTF-8. `isCut`: the bytes are only the start of the payload, and may end within a character.
 */
export function payloadText(bytes: Uint8Array, format: PayloadFormat, isCut = false): string {
  if (isShownAsHex(bytes, format, isCut)) return hexLines(bytes);
  const text = utf8Of(bytes, isCut);
  if (text === null) return withInvalidBytes(bytes).replaceAll(UNPRINTABLE_IN_LINES, escaped);
  const isIndented = format !== 'text' && bytes.length <= JSON_BYTES_MAX && isJson(text);
  return (isIndented ? indentedJson(text) : text).replaceAll(UNPRINTABLE_IN_LINES, escaped);
}

export const isShownAsHex = (bytes: Uint8Array, format: PayloadFormat, isCut: boolean): boolean =>
  format === 'hex' || (format === 'auto' && isBinary(utf8Of(bytes, isCut)));

/** Returns the start of a payload as one line, for lists. */
export function payloadPreview(bytes: Uint8Array, isCut = false, lengthMax = PREVIEW_LENGTH): string {
  // A character takes at most four bytes.
  const start = bytes.subarray(0, 4 * lengthMax);
  const hasMore = isCut || start.length < bytes.length;
  const text = utf8Of(start, hasMore);
  const line = text === null || isBinary(text) ? `hex ${hexOf(start)}` : visibleText(text);
  const characters = Array.from(line);
  return hasMore || characters.length > lengthMax ? `${characters.slice(0, lengthMax).join('')}…` : line;
}

export const bytesFromBase64 = (base64: string): Uint8Array =>
  Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));

const hexDigits = (value: number, count: number): string => value.toString(16).padStart(count, '0');
const hexOf = (bytes: Uint8Array): string => Array.from(bytes, (byte) => hexDigits(byte, 2)).join(' ');

/** Uses the escapes of JSON, so that JSON stays valid. */
const escaped = (character: string): string =>
  SHORT_ESCAPES[character] ??
  character.replaceAll(/[^]/g, (unit) => `\\u${hexDigits(unit.charCodeAt(0), 4)}`);

/** Returns null if the bytes are not UTF-8. */
function utf8Of(bytes: Uint8Array, isCut: boolean): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: isCut });
  } catch {
    return null;
  }
}

/** Text has no control characters except for tabs, line ends and the escape that starts a colour. */
const isBinary = (text: string | null): boolean =>
  text === null || /[^\P{Cc}\t\n\r]/u.test(text.replaceAll('\u001b', ''));

/** A character of several bytes, or else a single byte above ASCII. Source: RFC 3629 §4. */
const NOT_ASCII =
  /(?:[\xc2-\xdf]|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|(?:[\xe1-\xec\xee\xef]|\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]|[\x80-\xff]/g;

function withInvalidBytes(bytes: Uint8Array): string {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  return Array.from(bytes, (byte) => String.fromCharCode(byte))
    .join('')
    .replaceAll(NOT_ASCII, (found: string, at: number) =>
      found.length === 1
        ? `\\x${hexDigits(found.charCodeAt(0), 2)}`
        : decoder.decode(bytes.subarray(at, at + found.length)),
    );
}

/** Each line has the position, the bytes, and those of them that are printable ASCII. */
function hexLines(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += HEX_LINE_BYTES) {
    const line = bytes.subarray(at, at + HEX_LINE_BYTES);
    const ascii = String.fromCharCode(...line).replaceAll(/[^ -~]/g, '.');
    lines.push(`${hexDigits(at, 6)}  ${hexOf(line).padEnd(3 * HEX_LINE_BYTES)} ${ascii}`);
  }
  return lines.join('\n');
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** A string, an empty object or array, a bracket, a separator, or white space. */
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g;

/** Changes only the white space of valid JSON, so numbers keep their digits, and keys their order and repeats. */
function indentedJson(json: string): string {
  let depth = 0;
  const lineEnd = (indent: number): string => (depth > JSON_DEPTH_MAX ? '' : `\n${'  '.repeat(indent)}`);
  return json.replaceAll(JSON_TOKEN, (token) => {
    if (token === ':') return ': ';
    if (token === ',') return `,${lineEnd(depth)}`;
    if (token === '{' || token === '[') {
      depth += 1;
      return token + lineEnd(depth);
    }
    if (token === '}' || token === ']') {
      const text = lineEnd(depth - 1) + token;
      depth -= 1;
      return text;
    }
    return token.startsWith('"') ? token : token.replaceAll(/\s/g, '');
  });
}
