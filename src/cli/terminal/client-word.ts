/**
 * Quotes a client ID, or other text that a client has chosen, so that a shell reads it back and the terminal is not
 * affected.
 */
import { shellWord } from '../../base/index.ts';

/** Control characters, invisible ones and line breaks. */
const UNSEEN = /[\p{C}\p{Zl}\p{Zp}]/u;

/** Replaces characters that would affect a terminal, in a sentence that may quote such a word. */
export const seen = (text: string): string => text.replaceAll(/[\p{C}\p{Zl}\p{Zp}]+/gu, ' ');

export function clientWord(word: string): string {
  if (!UNSEEN.test(word)) return shellWord(word);
  const written = Array.from(word, (character) => {
    if (UNSEEN.test(character)) return `\\U${(character.codePointAt(0) ?? 0).toString(16).padStart(8, '0')}`;
    return character === "'" || character === '\\' ? `\\${character}` : character;
  });
  return `$'${written.join('')}'`;
}
