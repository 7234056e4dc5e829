/** Writes the state at a target as an ordinary backup. */
import { dirname } from 'node:path';
import { ByteWriter, runToCompletion } from '../base/index.ts';
import { encodeOp, isPending, NO_PROPERTIES, NOTE_PREFIX } from '../core/broker/index.ts';
import { FORMATS, pairId } from '../core/pair/index.ts';
import { writeWithIncrementalSync } from '../io/system/index.ts';
import { backupOf, checkBackup, type BackupHead } from '../rescue/index.ts';
import { withRestoredState, type Progress, type RestoredState } from './restored-state.ts';
import { newestReadable, type Target } from './target.ts';

const CHUNK_BYTES = 1024 * 1024;

type BackupRequest = Readonly<{
  file: string;
  program: string;
  progress?: Progress;
  /** The identity of the pair at a second site. */
  promotedAs?: string;
}>;

export type WrittenBackup = Readonly<{
  head: BackupHead;
  /** The time of the last entry, if it is known. */
  lastAt: number | null;
  formerPairId: string;
  /** The prepared XA branches. */
  branches: readonly Readonly<{ xid: string; clientId: string }>[];
}>;

/** The file's directory also holds the state meanwhile. */
export async function writeBackupAt(
  { timeline, through, at }: Target,
  { file, program, progress, promotedAs }: BackupRequest,
): Promise<WrittenBackup> {
  const { base } = await newestReadable(
    timeline.bases.filter(({ seq }) => seq <= through),
    checkBackup,
  );
  return withRestoredState({ timeline, base, through, scratch: dirname(file), progress }, async (state) => {
    const { broker, position, store } = state;
    if (promotedAs !== undefined) await forgetRepositories(state);
    const head = {
      ...state.head,
      at: Math.max(at ?? 0, state.at ?? 0) || base.at,
      program,
      pairId: pairId(promotedAs ?? state.head.pairId),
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
    const prepared = [...broker.branches.unresolved()].filter(isPending);
    const branches = prepared.map(({ xid, clientId }) => ({ xid, clientId }));
    return { head, lastAt: state.at, formerPairId: state.head.pairId, branches };
  });
}

/** Each of these notes names files that only the first site has, and the second would wait for them. */
async function forgetRepositories({ broker, store, position }: RestoredState): Promise<void> {
  const entry = new ByteWriter();
  const empty = { payload: Buffer.alloc(0), qos: 0, properties: NO_PROPERTIES, expiresAt: null } as const;
  for (const address of runToCompletion(broker.retainedMatching(`${NOTE_PREFIX}repository/#`, Infinity)))
    encodeOp(entry, { type: 'publish', address, ...empty, isRetained: true, from: null });
  // A removal leaves no op ID in the state, so the next entry can have this number again.
  broker.apply(entry.take(), position.last.seq + 1);
  await store.checkpoint(broker.changes(), position.last.seq);
  broker.markStored();
}
