/** Runs the witness in the foreground until a signal stops it. */
import { startWitness, type WitnessSettings } from '../../io/witness/index.ts';
import { version } from '../../profile/index.ts';
import { runInForeground } from '../terminal/foreground.ts';
import { rememberResources, waitToStart, witnessStart } from '../late-start/index.ts';
import { dropPrivileges } from '../drop-privileges.ts';

/** Returns the exit code. */
export async function serveWitness(settings: Omit<WitnessSettings, 'release' | 'log'>): Promise<number> {
  const start = witnessStart(settings.directory, settings.host);
  await waitToStart(start);
  return runInForeground('witness', async (log, stopped) => {
    if (process.getuid?.() === 0) await rememberResources(start, true);
    // Root would leave files that the service can't read.
    dropPrivileges(settings.directory, null);
    const witness = await startWitness({ ...settings, release: version, log });
    await rememberResources(start);
    const text = `Witness ${version} is listening on port ${witness.port}. Its pairs are in ${settings.directory}`;
    log.write({ level: 'info', text });
    await stopped;
    await witness.close();
  });
}
