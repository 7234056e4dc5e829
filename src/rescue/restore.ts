/**
 * Restores a backup as a server's store. The new store has its own id, so no record names it, and the server can't
 * become active until an operator forces it. Source: PROTOCOL.md §2 Claim, Force; §6.
 */
import type { Log } from '../base/index.ts';
import { covers, FORMATS } from '../core/pair/index.ts';
import { tailNoteLine } from '../core/replication/index.ts';
import type { JournalOptions } from '../io/journal/index.ts';
import { openStoreRoot } from '../io/store/index.ts';
import { SystemRandom } from '../io/system/index.ts';
import type { BackupHead } from './backup-format.ts';
import { checkBackup, readBackup } from './read-backup.ts';
import { RescueError, rescueErrors } from './errors.ts';
import { readRestoreNote, writeRestoreNote } from './restore-note.ts';

export type RestoreRequest = Readonly<{
  file: string;
  /** The directory of the server's stores. */
  root: string;
  /** If true, an existing store with messages is set aside. If false, such a store prevents the restore. */
  replaces: boolean;
  journal: JournalOptions;
  /** The release of this program. */
  program: string;
  log: Log;
}>;

/**
 * `isKept`: an existing store was set aside. The result is durable when the promise resolves. If it rejects,
 * nothing has changed.
 */
export async function restoreBackup({
  file,
  root: path,
  replaces,
  journal,
  program,
  log,
}: RestoreRequest): Promise<BackupHead & Readonly<{ isKept: boolean }>> {
  // Check the whole backup before changing anything.
  const head = await checkBackup(file);
  if (!covers(FORMATS, head.uses))
    throw new RescueError('LS_BACKUP_NEWER', rescueErrors.LS_BACKUP_NEWER(file, head.program));
  const root = openStoreRoot(path, {
    random: new SystemRandom(),
    log,
    journal,
    program: { program, knows: FORMATS },
  });
  const previous = await root.open();
  try {
    const entries = previous.journal.last.seq;
    if (entries > 0 && !replaces)
      throw new RescueError('LS_RESTORE_THERE', rescueErrors.LS_RESTORE_THERE(path, entries));
    // A restore that is repeated finds the first one's store.
    const earlier = readRestoreNote(path);
    const formerPairId =
      (earlier?.isOver === false ? earlier.formerPairId : null) ??
      previous.identity.pairId ??
      previous.clearedOf;
    const next = await root.begin(head.origin, head.pairId);
    try {
      // An earlier release would ignore the quarantine.
      await next.saveUses(FORMATS);
      await readBackup(file, (chunk) => next.state.install(chunk));
      await next.state.finishInstall(head.origin.last.seq);
      await next.saveIdentity({ ...next.identity, isComplete: true, recordSeen: null });
      await writeRestoreNote(path, {
        storeId: next.identity.storeId,
        backupAt: head.at,
        seq: head.origin.last.seq,
        formerPairId: formerPairId === head.pairId ? undefined : formerPairId,
      });
    } catch (failure) {
      await root.abandon(next);
      throw failure;
    }
    const isKept = entries > 0;
    const taken = new Date(head.at).toISOString();
    // Which entries the pair is missing shows only once a server is active, because the restore may be undone.
    const note = tailNoteLine({ evidence: 'possible', after: entries, committed: previous.state.appliedSeq });
    await root.swap(previous, next, isKept ? `it was replaced by the backup from ${taken}\n${note}` : null);
    await next.close();
    return { ...head, isKept };
  } finally {
    await previous.close();
  }
}
