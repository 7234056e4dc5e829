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
  if (process.stdin.isTTY) process.stdout.write('Type yes to continue: ');
  const typed = process.stdin.isTTY ? await readLine(process.stdin) : null;
  if (typed !== 'yes')
    throw new CliError('LS_CLI_ASK', cliErrors.LS_CLI_ASK(what, flag), exitCode('refused'));
}
