/** Writes files to paths given by an operator. Never replaces a file that another program or a person has written. */
import { writeFile } from 'node:fs/promises';
import { errorText } from '../../base/index.ts';
import { isForeignFile } from '../../io/system/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';

/** `mark`: matches the start of files that the command writes. */
export async function refuseForeign(path: string, mark: RegExp): Promise<void> {
  if (await isForeignFile(path, (start) => mark.test(start)))
    throw new CliError('LS_CLI_FILE_THERE', cliErrors.LS_CLI_FILE_THERE(path), exitCode('refused'));
}

export async function writeOutput(path: string, text: string, mark: RegExp): Promise<void> {
  await refuseForeign(path, mark);
  await writeFile(path, text).catch((error: unknown) => {
    throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(path, errorText(error)), exitCode('refused'));
  });
}
