/** Records one event for all users and rules of a file, because one for each would push older events out of the log. */
import { AddedAccess, type ChangeBatch } from '../../admin/index.ts';
import type { Cancel, Clock } from '../../base/index.ts';
import type { EventPayload } from '../../core/events/index.ts';

/**
 * Time after which a batch counts as interrupted. Hashing a password takes a second on a slow machine, so the command
 * that sends the changes must have stopped by then.
 */
const IDLE_TIMEOUT_MS = 60_000;

type OpenBatch = { readonly added: AddedAccess; readonly by: string; cancel: Cancel };

export type AccessBatchesDeps = Readonly<{ clock: Clock; emit: (event: EventPayload) => void }>;

export class AccessBatches {
  readonly #deps: AccessBatchesDeps;
  readonly #open = new Map<string, OpenBatch>();

  constructor(deps: AccessBatchesDeps) {
    this.#deps = deps;
  }

  /** Must be called after each change. */
  recordChange(
    { id, isLast }: ChangeBatch,
    by: string,
    change: object,
    report: Readonly<{ kind: 'done' } | { kind: string; code: string; why: string }>,
  ): void {
    const open = this.#open.get(id) ?? { added: new AddedAccess(), by, cancel: () => undefined };
    open.cancel();
    this.#open.set(id, open);
    if (report.kind === 'done') open.added.count(change);
    // The command continues if a user already exists.
    if ('why' in report && report.code !== 'LS_ACCESS_USER_THERE')
      this.#end(id, `${report.kind}: ${report.why}`);
    else if (isLast) this.#end(id, 'done');
    else open.cancel = this.#deps.clock.after(IDLE_TIMEOUT_MS, () => this.#end(id, 'broken off'));
  }

  /** Records the open batches as interrupted, because the server is stopping. */
  close(): void {
    for (const id of this.#open.keys()) this.#end(id, 'broken off');
  }

  #end(id: string, outcome: string): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    open.cancel();
    this.#open.delete(id);
    const { added, by } = open;
    const why = `${added.text} from a file`;
    this.#deps.emit({ type: 'order', fields: { order: 'access', why, by, outcome } });
  }
}
