/** Wraps text for a screen of 80 columns. */
import { withLocalHints } from '../../io/system/index.ts';
import { platform } from '../../io/platform/index.ts';

export const WIDTH = 80;
/** A word. A `salvage` command with an ID counts as one, and so does `help`, because operators copy them. */
const WORD = /\(?lockstep help [^ ]+|lockstep (?:[^ ]+ ){3,5}m[0-9a-f]{7}\b[^ ]*|[^ ]+/g;
/** On Windows, so does every command that fits into a line, with the rest of its clause. */
const COMMAND = /(?<![^ ])(lockstep (?:"[^"]*"|[^"])+?(?:[.,;](?= )|$))/;

/** Splits words that are longer than a line. Replaces control characters, which a reason may contain, by spaces. */
export function wrapLines(text: string, width = WIDTH): string[] {
  const line = withLocalHints(text).replaceAll(/[\u0000-\u001f\u007f-\u009f]+/g, ' ');
  const words = (platform.syntax === 'windows' ? line.split(COMMAND) : [line]).flatMap((part, n) =>
    n % 2 === 1 && part.length <= width ? [part] : (part.match(WORD) ?? []),
  );
  return fillLines(
    words.flatMap((word) => word.match(new RegExp(`.{1,${width}}`, 'gu')) ?? []),
    width,
  );
}

/** Never splits or changes a word. */
export const wrapParagraph = (text: string): string => fillLines(text.split(' '), WIDTH).join('\n');

function fillLines(words: readonly string[], width: number): string[] {
  const lines = [''];
  for (const word of words) {
    const line = lines.at(-1) ?? '';
    if (line === '') lines[lines.length - 1] = word;
    else if (line.length + 1 + word.length <= width) lines[lines.length - 1] = `${line} ${word}`;
    else lines.push(word);
  }
  return lines;
}
