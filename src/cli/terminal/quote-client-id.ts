/**
 * Quotes a client ID, or other text that a client has chosen, so that a shell reads it back and the terminal is not
 * affected.
 */
import { platform } from '../../io/platform/index.ts';

/** Control characters, invisible ones and line breaks. */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/u;

/** Replaces characters that would affect a terminal, in a sentence that may quote such a word. */
export const stripUnprintable = (text: string): string => text.replaceAll(/[\p{C}\p{Zl}\p{Zp}]+/gu, ' ');

export function quoteClientId(id: string): string {
  if (!UNPRINTABLE.test(id)) return platform.quote(id);
  const written = Array.from(id, (character) => {
    if (UNPRINTABLE.test(character))
      return `\\U${(character.codePointAt(0) ?? 0).toString(16).padStart(8, '0')}`;
    return character === "'" || character === '\\' ? `\\${character}` : character;
  });
  return `$'${written.join('')}'`;
}
