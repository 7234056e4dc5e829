/** Sanitises output, to protect the terminal from control characters in names of clients, files and operators. */
import { withLocalHints } from '../../io/system/index.ts';

/** Control characters except for tabs and line ends, and characters that change the writing direction. */
const CONTROL_CHARACTERS = /[^\P{Cc}\t\n]|[\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

export const sanitise = (text: string): string => text.replaceAll(CONTROL_CHARACTERS, ' ');

/** Keeps the code at the end of the line, where scripts look for it. */
const withHelpCommand = (text: string): string => text.replace(/ \[(LS_\w+)\]$/, ' (see lockstep help $1)$&');

/** Applies `sanitise` to everything that is printed from now on, and makes its hints fit this pair and this machine. Errors name their help. */
export function sanitiseOutput(output: Pick<Console, 'log' | 'error'> = console): void {
  for (const method of ['log', 'error'] as const) {
    const print = output[method].bind(output);
    const adapt = (text: string): string =>
      sanitise(withLocalHints(method === 'error' ? withHelpCommand(text) : text));
    output[method] = (...args: readonly unknown[]) =>
      print(...args.map((arg) => (typeof arg === 'string' ? adapt(arg) : arg)));
  }
}
