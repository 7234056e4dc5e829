/** Asks for a confirmation before something that can't be undone. */
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { readLine } from './read-line.ts';

/** Rejects unless the user types `yes` in a terminal or has given the flag. */
export async function requireConfirmation(
  question: string,
  what: string,
  { flag, isConfirmed }: Readonly<{ flag: string; isConfirmed: boolean }>,
): Promise<void> {
  console.log(question);
  if (isConfirmed) return;
  if ((await readAnswer('Type yes to continue: ')) !== 'yes') throw notConfirmedError(what, flag);
}

/** Returns the answer in lower case; null without a terminal or an answer. */
export async function readAnswer(prompt: string): Promise<string | null> {
  if (!process.stdin.isTTY) return null;
  process.stdout.write(prompt);
  return (await readLine(process.stdin))?.toLowerCase() ?? null;
}

export const notConfirmedError = (what: string, flag: string): CliError =>
  new CliError(
    'LS_CLI_ASK',
    cliErrors.LS_CLI_ASK(what, process.stdin.isTTY ? null : flag),
    exitCode('refused'),
  );

/** Rejects unless the user types exactly this phrase. `given`: the value of `--confirm`. */
export async function requirePhrase(
  phrase: string,
  prompt: string,
  given: string | undefined,
): Promise<void> {
  if (given === undefined) process.stdout.write(prompt);
  const typed = given ?? (await readLine(process.stdin));
  if (typed !== phrase)
    throw new CliError('LS_CLI_CONFIRM', cliErrors.LS_CLI_CONFIRM(phrase, typed), exitCode('refused'));
}

export const confirmSecondSiteIsOff = (given: string | undefined): Promise<void> =>
  requirePhrase(
    'the second site is off',
    'If a second site is serving, both will. What it has done since the promotion will be missing here.\nIf it is off, and will stay off, type: the second site is off\n> ',
    given,
  );

export const YES_TO_EFFECTS = 'do not ask if the change cuts clients off or removes messages';

export const warningLines = (warnings: readonly string[]): string[] =>
  warnings.map((text) => `Warning: ${text}`);

/**
 * Prints the warnings for a change, to standard error. If it has effects, asks a person at a terminal, and rejects
 * unless the answer is yes. A script is not asked.
 */
export async function confirmEffects(
  { warnings, effects }: Readonly<Record<'warnings' | 'effects', readonly string[]>>,
  { yes = false }: Readonly<{ yes?: boolean }>,
): Promise<void> {
  for (const line of warningLines([...new Set([...warnings, ...effects])])) console.error(line);
  if (
    yes ||
    effects.length === 0 ||
    ![process.stdin, process.stdout, process.stderr].every(({ isTTY }) => isTTY)
  )
    return;
  if ((await readAnswer('Type yes to continue: ')) !== 'yes') throw notConfirmedError('the change', '--yes');
}
