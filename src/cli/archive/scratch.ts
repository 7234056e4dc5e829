/** A directory for the temporary files of a command. They have messages, so even Ctrl-C must not leave them. */
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { UNFINISHED } from '../../archive/index.ts';
import { removeAtExit } from '../../io/platform/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { onSignals, STOP_SIGNALS } from '../terminal/signals.ts';

/** `leaveSignals`: call it before work that handles signals itself. */
export async function withScratch(
  parent: string,
  work: (scratch: string, leaveSignals: () => void) => Promise<void>,
): Promise<void> {
  const leave = (): never => process.exit(exitCode('interrupted'));
  const leaveSignals = onSignals(STOP_SIGNALS, leave, leave);
  try {
    const scratch = await mkdtemp(join(parent, `command${UNFINISHED}-`));
    removeAtExit(scratch);
    await work(scratch, leaveSignals);
  } catch (failure) {
    if (!(failure instanceof Error && 'errno' in failure)) throw failure;
    throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(parent, failure.message), exitCode('refused'));
  } finally {
    leaveSignals();
  }
}
