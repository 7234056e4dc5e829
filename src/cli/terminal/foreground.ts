/** Runs a process that logs to its output, until a signal stops it. */
import { errorText, type Log } from '../../base/index.ts';
import { openConsoleLog, setNonBlocking } from '../../io/log/index.ts';
import { exitCodeOf, lockstepCodeOf } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { onReloadSignal, onSignals, stopSignals } from './signals.ts';

/** Returns the exit code. `stopped` fulfils at the first signal. */
export async function runInForeground(
  name: 'witness' | 'archive',
  run: (log: Log, stopped: Promise<void>) => Promise<void>,
): Promise<number> {
  const restoreBlocking = setNonBlocking([process.stdout, process.stderr]);
  const log = openConsoleLog(name, 'text');
  const stopped = new Promise<string>((resolve) => {
    onSignals(stopSignals(), resolve, () => process.exit(exitCode('interrupted')));
  }).then((signal) => log.write({ level: 'info', text: `Stopping: ${signal} received` }));
  onReloadSignal(() => undefined);
  try {
    await run(log, stopped);
    return exitCode('done');
  } catch (error) {
    const code = lockstepCodeOf(error);
    if (code === null) throw error;
    log.write({ level: 'error', code, text: errorText(error) });
    return exitCodeOf(error);
  } finally {
    await log.close();
    restoreBlocking();
  }
}
