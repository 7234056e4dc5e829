/** Writes the consoles of a temporary pair to a file that outlives it. Unlike `log.file`, they also show a crash. */
import { appendFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { errorText } from '../../../base/index.ts';
import { mkdirRecursive } from '../../../io/platform/index.ts';
import { CliError, cliErrors } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';

export type KeptLog = Readonly<{ file: string; write: (line: string) => void }>;

/** `name`: that of the pair's directory, so that pairs side by side have a file each. */
export async function keepLog(directory: string, name: string): Promise<KeptLog> {
  const file = resolve(directory, `${name}.log`);
  const textOf = (error: unknown): string =>
    cliErrors.LS_CLI_FILE(file, `${errorText(error)}. Name another directory with --keep-logs`);
  try {
    await mkdirRecursive(resolve(directory), mkdir);
    await writeFile(file, '', { mode: 0o600 });
  } catch (error) {
    throw new CliError('LS_CLI_FILE', textOf(error), exitCode('usage'));
  }
  let hasWarned = false;
  const write = (line: string): void => {
    try {
      // Nothing is buffered, because this process may be killed.
      appendFileSync(file, `${line}\n`, { mode: 0o600 });
    } catch (error) {
      if (!hasWarned) console.error(`Warning: ${textOf(error)} [LS_CLI_FILE]`);
      hasWarned = true;
    }
  };
  return { file, write };
}
