/** Quotes a word so that a shell reads it back unchanged. */
export const shellQuote = (word: string): string =>
  /^[A-Za-z0-9_./%@:=+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

const PART = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\]+)|(\s+)/gsy;

/**
 * Splits a line into words as a shell does, with single and double quotes. Other special characters have no
 * meaning. Returns null if a quote is not closed.
 */
export function shellSplit(line: string): string[] | null {
  const words: string[] = [];
  let word: string | null = null;
  let end = 0;
  for (const [part, single, double, escaped, bare, space] of line.matchAll(PART)) {
    end += part.length;
    if (space === undefined)
      word = (word ?? '') + (single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? bare ?? '');
    else if (word !== null) {
      words.push(word);
      word = null;
    }
  }
  if (end < line.length) return null;
  return word === null ? words : [...words, word];
}
