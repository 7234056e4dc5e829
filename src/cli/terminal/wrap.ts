/** Wraps text for a screen of 80 columns. */
import { withOwnInstanceHints } from '../../io/system/index.ts';

export const WIDTH = 80;

/** Splits words that are longer than a line. Replaces control characters, which a reason may contain, by spaces. */
export function wrapLines(text: string, width = WIDTH): string[] {
  const words = withOwnInstanceHints(text)
    .replaceAll(/[\u0000-\u001f\u007f-\u009f]+/g, ' ')
    .split(' ');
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
