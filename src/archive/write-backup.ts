/** Writes the state at a target as an ordinary backup. */
import { dirname } from 'node:path';
import { FORMATS } from '../core/pair/index.ts';
import { writeWithIncrementalSync } from '../io/system/index.ts';
import { backupOf, checkBackup, type BackupHead } from '../rescue/index.ts';
import { withRestoredState, type Progress } from './restored-state.ts';
import { newestReadable, type Target } from './target.ts';

const CHUNK_BYTES = 1024 * 1024;

/** `lastAt`: the time of the last entry, if it is known. The file's directory also holds the state meanwhile. */
export async function writeBackupAt(
  { timeline, through, at }: Target,
  { file, program, progress }: Readonly<{ file: string; program: string; progress?: Progress }>,
): Promise<Readonly<{ head: BackupHead; lastAt: number | null }>> {
  const { base } = await newestReadable(
    timeline.bases.filter(({ seq }) => seq <= through),
    checkBackup,
  );
  return withRestoredState({ timeline, base, through, scratch: dirname(file), progress }, async (state) => {
    const { position, store } = state;
    const head = {
      ...state.head,
      at: Math.max(at ?? 0, state.at ?? 0) || base.at,
      program,
      // An earlier release would restore it without a quarantine.
      uses: FORMATS,
      origin: { ...position, epochs: [...position.epochs] },
    };
    const snapshot = store.snapshot(CHUNK_BYTES);
    // oxlint-disable-next-line typescript/require-await -- A backup is made from an asynchronous source.
    async function* chunks(): AsyncGenerator<Buffer> {
      for (let chunk = snapshot.next(), done = 0; chunk !== null; chunk = snapshot.next()) {
        progress?.('Writing the backup', (done += chunk.length), snapshot.bytes);
        yield chunk;
      }
    }
    await writeWithIncrementalSync(file, backupOf(head, chunks())).finally(() => snapshot.close());
    return { head, lastAt: state.at };
  });
}
