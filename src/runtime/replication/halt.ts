/**
 * Rule Halt: what a server does if a bug throws while it applies a committed entry. It records the entry, gives up
 * its role, and replays its journal. If the entry fails again, it keeps the state from before that entry, and takes no
 * role until another release passes, or the store is replaced. Source: PROTOCOL.md §2 Halt.
 */
import type { Log } from '../../base/index.ts';
import { clientOf, quotedName, summariesOf, type Op, type OperationError } from '../../core/broker/index.ts';
import { seq } from '../../core/pair/index.ts';
import { epochAt, type Entry } from '../../core/replication/index.ts';
import type { FailedEntry } from '../../ports/index.ts';
import type { Replica } from './replica.ts';

const SUBJECTS_MAX = 3;

export type HaltDeps = Readonly<{
  replica: Replica;
  log: Log;
  /** See `WriteMonitor.withoutRole`. */
  withoutRole: (why: string, work: () => Promise<void>) => Promise<void>;
  /** Called when a replay has passed. */
  resumed: () => void;
}>;

export class Halt {
  readonly #deps: HaltDeps;
  #isReplaying = false;

  constructor(deps: HaltDeps) {
    this.#deps = deps;
  }

  /** True until it is known whether the failed entry passes a replay. */
  get isReplaying(): boolean {
    return this.#isReplaying;
  }

  /** Replays the journal if an earlier run has recorded an entry. The pair starts after that. */
  async begin(): Promise<void> {
    const { integrity, store } = this.#deps.replica;
    const { failedEntry: failed } = integrity.record;
    if (failed === undefined) return;
    // An earlier release ignores the record. It may have applied the entry, or cut it.
    const { journal, state } = store;
    const { epoch, seq: committed } = failed.committed;
    const isStored = committed <= journal.last.seq && epochAt(journal.epochs, committed) === epoch;
    if (!isStored || failed.seq <= state.appliedSeq) return integrity.setFailedEntry(undefined);
    this.#isReplaying = true;
    await this.#replay();
  }

  /** `proposer`: the client that has proposed the operation, if this server knows it. */
  applyFailed(entry: Entry, { op, position, cause }: OperationError, proposer: string | null): void {
    const { replica, withoutRole } = this.#deps;
    const { integrity, committedSeq, store } = replica;
    const earlier = integrity.record.failedEntry;
    const isSame = earlier?.seq === entry.seq && earlier.position === position;
    const client = proposer ?? (op && clientOf(op)) ?? (isSame ? earlier.client : null);
    const why = replica.logBug(`apply entry ${entry.seq} (${this.#describe(op, client)})`, cause);
    const committed = earlier?.committed ?? {
      epoch: epochAt(store.journal.epochs, committedSeq),
      seq: committedSeq,
    };
    integrity.setFailedEntry({
      seq: entry.seq,
      position,
      committed,
      operation: op?.type ?? null,
      client,
      why,
    });
    if (this.#isReplaying) return;
    this.#isReplaying = true;
    withoutRole(why, () => this.#replay()).catch((failure: unknown) => replica.fail(failure));
  }

  async #replay(): Promise<void> {
    const { replica, log, resumed } = this.#deps;
    const recorded = (): FailedEntry | undefined => replica.integrity.record.failedEntry;
    // A full synchronisation may have ended meanwhile.
    const first = recorded();
    if (first !== undefined) await replica.replay(first.seq);
    // Each failure makes a new record, and leaves half of an entry again.
    let discarded = first;
    for (let failed = recorded(); failed !== undefined && failed !== discarded; failed = recorded()) {
      discarded = failed;
      await replica.replay(seq(failed.seq - 1));
    }
    this.#isReplaying = false;
    if (first === undefined || replica.appliedSeq < first.seq) return;
    log.write({ level: 'info', text: `A replay has applied entry ${first.seq}, so this server rejoins` });
    replica.integrity.setFailedEntry(undefined);
    resumed();
    replica.commitThrough(first.committed.seq);
  }

  #describe(op: Op | null, client: string | null): string {
    if (op === null) return 'an operation that it cannot read';
    const subjects = new Set(summariesOf(op, this.#deps.replica.broker).map(({ subject }) => subject));
    const sender = client === null ? [] : [`client ${quotedName(client)}`];
    return [...new Set([`operation ${op.type}`, ...sender, ...[...subjects].slice(0, SUBJECTS_MAX)])].join(
      ', ',
    );
  }
}
