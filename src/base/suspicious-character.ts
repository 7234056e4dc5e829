/**
 * Detects suspicious characters, which people insert by accident. They come from web pages, word processors and other
 * encodings, and a text with them looks the same as one without. Then two servers, or a server and its client, have
 * different texts that look the same.
 */

export type SuspiciousCharacter = Readonly<{
  /** Position in the text. */
  at: number;
  /** For example `a zero-width space (U+200B)`. */
  name: string;
  /** What the user should do. */
  remedy: string;
  /** How to write it in YAML's double quotes if it is intended; null if that is impossible. */
  escape: string | null;
}>;

const NAMES: Readonly<Record<number, string>> = {
  0xa0: 'a no-break space',
  0xad: 'a soft hyphen',
  0x200b: 'a zero-width space',
  0x2028: 'a line separator',
  0x202f: 'a narrow no-break space',
  0x3000: 'an ideographic space',
  0xfeff: 'a byte-order mark',
};

/** All invisible characters except spaces, tabs and line ends. */
const INVISIBLE = /(?![ \t\r\n\u200c\u200d])[\p{Cc}\p{Cf}\p{Cs}\p{Z}\u115f\u1160\u3164]/gu;
/** Joiners outside the scripts and emoji that need them. */
const STRAY_JOINER = /(?<=^|[\u0000-\u007f])[\u200c\u200d]|[\u200c\u200d](?=$|[\u0000-\u007f])/gu;

/** Returns the first sign that `decodeText` has not got the text that was saved; null if there is none. */
export function findUndecodedCharacter(text: string): SuspiciousCharacter | null {
  const at = text.search(/[\0\ufffd]/);
  if (at < 0) return null;
  const name =
    text[at] === '\0'
      ? 'a null character, as in UTF-16 without a byte-order mark'
      : 'bytes that are not UTF-8';
  return { at, name, remedy: 'save it as UTF-8', escape: null };
}

/** Returns a character that was saved in another encoding, or else the first invisible one; null if there is none. */
export function findSuspiciousCharacter(text: string): SuspiciousCharacter | null {
  const undecoded = findUndecodedCharacter(text);
  if (undecoded !== null) return undecoded;
  const positions = [INVISIBLE, STRAY_JOINER].map((kind) => text.search(kind)).filter((at) => at >= 0);
  if (positions.length === 0) return null;
  const at = Math.min(...positions);
  const code = text.codePointAt(at) ?? 0;
  const name = `${NAMES[code] ?? 'an invisible character'} (U+${hex(code, 4)})`;
  return { at, name, remedy: 'remove it', escape: escaped(code) };
}

/** Maximum length of a letter with its marks. */
const SPLIT_MAX = 8;

/**
 * Returns the first character that is written as a letter and a mark, or in another obsolete form, although
 * it looks like a single character. Null if there is none.
 */
export function findDecomposedCharacter(text: string): SuspiciousCharacter | null {
  const normalised = text.normalize('NFC');
  if (normalised === text) return null;
  let at = 0;
  while (text[at] === normalised[at]) at += 1;
  const composed = String.fromCodePoint(normalised.codePointAt(at) ?? 0);
  const rest = Array.from(text.slice(at, at + SPLIT_MAX));
  const length =
    rest.findIndex(
      (_, n) =>
        rest
          .slice(0, n + 1)
          .join('')
          .normalize('NFC') === composed,
    ) + 1;
  const found = rest.slice(0, Math.max(1, length));
  const codes = found.map((each) => each.codePointAt(0) ?? 0);
  return {
    at,
    name: `${composed} made of ${codes.map((code) => `U+${hex(code, 4)}`).join(' and ')}, which only looks like ${composed}`,
    remedy: `type ${composed} again`,
    escape: codes.map(escaped).join(''),
  };
}

/** The character as an escape sequence for YAML's double quotes. */
const escaped = (code: number): string => (code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`);

const QUOTES = '"\'“”„‟‘’‚‛«»‹›`´';

const ENDS = /^[\s\p{Cf}"'“”„‟‘’‚‛«»‹›`´]+|[\s\p{Cf}"'“”„‟‘’‚‛«»‹›`´]+$/gu;

/**
 * Returns the word processor's quote around a text; null if there is none. YAML, shells and clients would
 * treat it as part of the text.
 */
export function typographicQuote(text: string): string | null {
  const [first = '', last = ''] = [text.at(0), text.at(-1)];
  const isQuote = (character: string): boolean =>
    character !== '' && !'"\''.includes(character) && QUOTES.includes(character);
  return isQuote(first) && QUOTES.includes(last) ? first : null;
}

/**
 * Returns the error in a text that was typed or copied, in words like `found …: take it out`; null if there
 * is none.
 */
export function typedTextIssue(text: string): string | null {
  const suspicious = findSuspiciousCharacter(text) ?? findDecomposedCharacter(text);
  if (suspicious !== null) return `found ${suspicious.name}: ${suspicious.remedy}`;
  const quote = typographicQuote(text);
  return quote === null ? null : `found the typographic quote ${quote} around it: remove it`;
}

/** Returns the first field or variable in a text, for example `${HOST}` or `{topic}`; null if there is none. */
export const placeholderIn = (text: string): string | null =>
  /\$?\{{1,3} ?[a-z_][\w.:-]{0,30} ?\}{1,3}|\$\(\w+\)|<[a-z][\w -]*>/i.exec(text)?.[0] ?? null;

/** Removes invisible characters and quotes at both ends of a text. */
export const trimmedText = (text: string): string => text.replace(ENDS, '');

/**
 * Removes everything without meaning from a word or number: quotes, surrounding spaces, wide letters and
 * invisible characters.
 */
export const normaliseInput = (text: string): string =>
  text
    .normalize('NFKC')
    .replace(INVISIBLE, '')
    .replace(/[\u200c\u200d]/g, '')
    .replace(ENDS, '');

const hex = (code: number, digits: number): string => code.toString(16).toUpperCase().padStart(digits, '0');
