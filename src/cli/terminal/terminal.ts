/** Sanitises output, to protect the terminal from control characters in names of clients, files and operators. */
import { forOwnPair } from '../../io/system/index.ts';

/** Control characters except for tabs and line ends, and characters that change the writing direction. */
const OBEYED = /[^\P{Cc}\t\n]|[\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

export const harmless = (text: string): string => text.replaceAll(OBEYED, ' ');

/** Applies `harmless` to everything that is printed from now on, and adds the name of a further pair to hints. */
export function guardTerminal(output: Pick<Console, 'log' | 'error'> = console): void {
  for (const way of ['log', 'error'] as const) {
    const print = output[way].bind(output);
    output[way] = (...words: readonly unknown[]) =>
      print(...words.map((word) => (typeof word === 'string' ? harmless(forOwnPair(word)) : word)));
  }
}
