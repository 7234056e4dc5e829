/** Follows a restore until an operator has forced this server to be active, or the other server has undone it. */
import { dateText, otherServer, type Log, type ServerName, type StateName } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { restoreAdvice } from '../../core/verdict/index.ts';
import { removeRestoreNote, writeRestoreNote, type RestoreNote } from '../../rescue/index.ts';
import { restoreErrors } from '../errors.ts';

export type PendingRestoreDeps = Readonly<{
  server: ServerName;
  /** The directory of the stores. */
  root: string;
  /** As `Quarantine.unusedRestore` at the start. */
  restored: RestoreNote | null;
  lastSeq: number;
  log: Log;
}>;

export class PendingRestore {
  readonly #deps: PendingRestoreDeps;
  /** The time of the backup; null if no restore is in progress. */
  backupAt: number | null;

  constructor(deps: PendingRestoreDeps) {
    const { server, root, restored, lastSeq, log } = deps;
    this.#deps = deps;
    // The quarantine needs the note until a checkpoint has its own.
    if (restored === null) void removeRestoreNote(root);
    this.backupAt = restored?.seq === lastSeq ? restored.backupAt : null;
    if (this.backupAt === null) return;
    const text = restoreErrors.LS_RESTORE_WAITS(dateText(this.backupAt), restoreAdvice(server, 'force'));
    log.write({ level: 'warn', code: 'LS_RESTORE_WAITS', text });
  }

  /** The pair that this server belonged to, if it is restoring the backup of another one. */
  get formerPairId(): string | undefined {
    return this.backupAt === null ? undefined : this.#deps.restored?.formerPairId;
  }

  /** Must be called after each step of the pair. */
  update(state: StateName): void {
    const isUndone = state === 'PASSIVE_SYNC' || state === 'PASSIVE';
    if (this.backupAt === null || !(isUndone || serves(state))) return;
    const text = restoreErrors.LS_RESTORE_UNDONE(dateText(this.backupAt), otherServer(this.#deps.server));
    if (isUndone) this.#deps.log.write({ level: 'warn', code: 'LS_RESTORE_UNDONE', text });
    this.backupAt = null;
    const { root, restored } = this.#deps;
    if (restored !== null) void writeRestoreNote(root, { ...restored, isOver: true }).catch(() => undefined);
  }
}
