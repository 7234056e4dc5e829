/** Gives a backup its name only when it is complete, and leaves nothing behind otherwise. */
import { once } from 'node:events';
import type { Progress } from '../../archive/index.ts';
import { createPrivateFile, platform, renameDurably } from '../../io/platform/index.ts';
import { BACKUP_START } from '../../rescue/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { refuseForeign } from '../terminal/output-file.ts';
import { onSignals, STOP_SIGNALS } from '../terminal/signals.ts';
import { showProgress } from './progress.ts';

/** Ctrl-C makes `progress` throw, and `unlessInterrupted` reject. */
export type BackupFile = Readonly<{
  file: string;
  progress: Progress;
  unlessInterrupted: <T>(work: Promise<T>) => Promise<T>;
}>;

/** `write` starts only if the file can be created. */
export async function withBackupFile<T>(output: string, write: (to: BackupFile) => Promise<T>): Promise<T> {
  const file = `${output}.new`;
  for (const path of [output, file]) await refuseForeign(path, BACKUP_START);
  // The temporary files have all messages, so Ctrl-C must not leave them.
  const interrupt = new AbortController();
  const { signal } = interrupt;
  const leave = (): never => process.exit(exitCode('interrupted'));
  onSignals(STOP_SIGNALS, () => interrupt.abort(), leave);
  const aborted = once(signal, 'abort');
  const unlessInterrupted = async <R>(work: Promise<R>): Promise<R> => {
    await Promise.race([work, aborted]);
    signal.throwIfAborted();
    return work;
  };
  try {
    await platform.remove(file, { force: true });
    await (await createPrivateFile(file)).close();
    const result = await write({ file, progress: showProgress(signal), unlessInterrupted });
    await renameDurably(file, output);
    return result;
  } catch (failure) {
    await platform.remove(file, { force: true }).catch(() => undefined);
    if (signal.aborted) leave();
    if (!(failure instanceof Error && 'errno' in failure)) throw failure;
    throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(output, failure.message), exitCode('refused'));
  }
}
