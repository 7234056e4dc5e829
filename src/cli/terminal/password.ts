/** Reads a password from a terminal or a pipe. The command line would show it to every user of the machine. */
import { createInterface, type Interface } from 'node:readline';
import { Writable } from 'node:stream';
import { decodeText, findUndecodedCharacter } from '../../base/index.ts';
import { passwordIssue } from '../../io/passwords/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { readPipedInput } from './piped-input.ts';

const INPUT_BYTES_MAX = 4096;

/** `isPiped`: reads all of standard input. Otherwise asks for the password twice, without showing it. */
export async function readNewPassword(name: string, isPiped: boolean): Promise<string> {
  if (isPiped) return decodePassword(await readPipedInput(INPUT_BYTES_MAX));
  if (!process.stdin.isTTY)
    throw passwordError(
      'there is no terminal to type it in; use --password-stdin, or --generate to create one',
    );
  const [password = '', again = ''] = await promptHidden([`Password for ${name}: `, 'Again: ']);
  if (again !== password) throw passwordError('the two passwords differ');
  return checked(password);
}

/** Asks once for a password that exists already. */
export async function promptPassword(name: string): Promise<string> {
  if (!process.stdin.isTTY) throw passwordError('there is no terminal to type it in; use --password-file');
  const [password = ''] = await promptHidden([`Password for ${name}: `]);
  return password;
}

/** Reads a password that exists already, so the rules for new ones don't apply. */
export const readPipedPassword = async (): Promise<string> =>
  decodeLine(await readPipedInput(INPUT_BYTES_MAX));

function decodeLine(input: Uint8Array): string {
  const line = decodeText(input).replace(/\r?\n$/, '');
  const odd = findUndecodedCharacter(line);
  if (odd !== null) throw passwordError(`found ${odd.name}: ${odd.remedy}`);
  return line;
}

export const decodePassword = (input: Uint8Array): string => checked(decodeLine(input));

function checked(password: string): string {
  const why = passwordIssue(password);
  if (why !== null) throw passwordError(why);
  return password;
}

export const passwordError = (why: string): CliError =>
  new CliError('LS_CLI_PASSWORD', cliErrors.LS_CLI_PASSWORD(why), exitCode('usage'));

/** Reads a line for each prompt. readline would show the characters, so its output is discarded. */
async function promptHidden(prompts: readonly string[]): Promise<string[]> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // From here on the terminal shows no typed characters, even if they arrive before the prompt.
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 });
  try {
    const typed: string[] = [];
    for (const prompt of prompts) {
      process.stderr.write(prompt);
      typed.push(await nextLine(lines));
      process.stderr.write('\n');
    }
    return typed;
  } finally {
    lines.close();
  }
}

const nextLine = (lines: Interface): Promise<string> =>
  new Promise((resolve, reject) => {
    lines.once('line', resolve);
    lines.once('SIGINT', () => reject(passwordError('interrupted; nothing was done')));
    lines.once('close', () => reject(passwordError('there was no more input; nothing was done')));
  });
