/** Follows a restore until an operator has forced this server to be active, or the other server has undone it. */
import { dateText, otherServer, type Log, type ServerName, type StateName } from '../../base/index.ts';
import { serves, type StoreView } from '../../core/pair/index.ts';
import { restoreAdvice } from '../../core/verdict/index.ts';
import { readRestoreNote, removeRestoreNote, type RestoreNote } from '../../rescue/index.ts';
import { restoreErrors } from '../errors.ts';

export type PendingRestoreDeps = Readonly<{
  server: ServerName;
  /** The directory of the stores. */
  root: string;
  store: Pick<StoreView, 'stamp'>;
  log: Log;
}>;

export class PendingRestore {
  readonly #deps: PendingRestoreDeps;
  #note: RestoreNote | null;

  constructor(deps: PendingRestoreDeps) {
    const { server, root, store, log } = deps;
    this.#deps = deps;
    this.#note = readRestoreNote(root);
    // An earlier release has used the store, and left the note.
    if (this.#note !== null && this.#note.seq !== store.stamp.seq) this.#end();
    if (this.#note === null) return;
    const text = restoreErrors.LS_RESTORE_WAITS(
      dateText(this.#note.backupAt),
      restoreAdvice(server, 'force'),
    );
    log.write({ level: 'warn', code: 'LS_RESTORE_WAITS', text });
  }

  /** The time of the backup; null if no restore is in progress. */
  get backupAt(): number | null {
    return this.#note?.backupAt ?? null;
  }

  /** Must be called after each step of the pair. */
  update(state: StateName): void {
    const isUndone = state === 'PASSIVE_SYNC' || state === 'PASSIVE';
    if (this.#note === null || !(isUndone || serves(state))) return;
    const text = restoreErrors.LS_RESTORE_UNDONE(
      dateText(this.#note.backupAt),
      otherServer(this.#deps.server),
    );
    if (isUndone) this.#deps.log.write({ level: 'warn', code: 'LS_RESTORE_UNDONE', text });
    this.#end();
  }

  #end(): void {
    this.#note = null;
    void removeRestoreNote(this.#deps.root);
  }
}
