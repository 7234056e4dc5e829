/** Runs the witness in the foreground until a signal stops it. */
import { errorText } from '../../base/index.ts';
import { setNonBlocking, openConsoleLog } from '../../io/log/index.ts';
import { startWitness, type WitnessSettings } from '../../io/witness/index.ts';
import { version } from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { lockstepCodeOf, exitCodeOf } from '../errors.ts';
import { stopSignals, onReloadSignal, onSignals } from '../terminal/signals.ts';
import { rememberResources, waitToStart, witnessStart } from '../late-start/index.ts';
import { dropPrivileges } from '../drop-privileges.ts';

/** Returns the exit code. */
export async function serveWitness(settings: Omit<WitnessSettings, 'release' | 'log'>): Promise<number> {
  const start = witnessStart(settings.directory, settings.host);
  await waitToStart(start);
  const restoreBlocking = setNonBlocking([process.stdout, process.stderr]);
  const log = openConsoleLog('witness', 'text');
  const signal = new Promise<string>((resolve) => {
    onSignals(stopSignals(), resolve, () => process.exit(exitCode('interrupted')));
  });
  onReloadSignal(() => undefined);
  try {
    if (process.getuid?.() === 0) await rememberResources(start, true);
    // Root would leave files that the service can't read.
    dropPrivileges(settings.directory, null);
    const witness = await startWitness({ ...settings, release: version, log });
    await rememberResources(start);
    const text = `Witness ${version} is listening on port ${witness.port}. Its pairs are in ${settings.directory}`;
    log.write({ level: 'info', text });
    log.write({ level: 'info', text: `Stopping: ${await signal} received` });
    await witness.close();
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
