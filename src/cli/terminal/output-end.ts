/** Waits for the end of standard output, for commands that print until they are stopped. */
import { errorCode } from '../../base/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';

/** Fulfils when a reader such as `head` has closed the pipe. Rejects with any other error of the output. */
export async function outputEnd(): Promise<void> {
  const error = await new Promise<Error>((resolve) => process.stdout.on('error', resolve));
  if (errorCode(error) === 'EPIPE') return;
  throw new CliError(
    'LS_CLI_FILE',
    cliErrors.LS_CLI_FILE('standard output', error.message),
    exitCode('refused'),
  );
}
