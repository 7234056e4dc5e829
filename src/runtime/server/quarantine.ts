/**
 * A restored pair is in quarantine until an operator ends that, so that a copy can't act on production. A note keeps it
 * through restarts and takeovers. The restored server writes that note as its first entry, because a restore must not
 * change the state without an entry: the other store may be at the same position. Source: PROTOCOL.md §2 Quarantine.
 */
import type { QuarantineReport } from '../../reports/index.ts';
import type { BrokerPlugin } from '../connections/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';
import type { Replication } from '../replication/index.ts';

export const QUARANTINE_NOTE = 'quarantine';

/** A store that comes from a backup. `backupAt`: the time of the backup. `seq`: its last entry. */
export type RestoredStore = Readonly<{ storeId: string; backupAt: number; seq: number }>;

export type QuarantineDeps = Readonly<{
  restored: RestoredStore | null;
  replica: Pick<Replication['replica'], 'store' | 'appliedSeq'>;
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
}>;

export class Quarantine implements BrokerPlugin {
  readonly inQuarantine = 'runs';
  readonly #deps: QuarantineDeps;

  constructor(deps: QuarantineDeps) {
    this.#deps = deps;
  }

  /** Null if the pair is not in quarantine. */
  get current(): QuarantineReport | null {
    const { unusedRestore } = this;
    if (unusedRestore !== null) return { allows: 'nothing', backupAt: unusedRestore.backupAt };
    const text = this.#deps.metadata.read(QUARANTINE_NOTE);
    return text === null ? null : (JSON.parse(text) as QuarantineReport); // From `write`.
  }

  /** Returns the restore from which this store comes, as long as it has applied nothing but claims since. */
  get unusedRestore(): RestoredStore | null {
    const { restored, replica } = this.#deps;
    const { store, appliedSeq } = replica;
    if (restored?.storeId !== store.identity.storeId) return null;
    const claims = store.journal.epochs.filter(
      ({ firstSeq }) => firstSeq > restored.seq && firstSeq <= appliedSeq,
    );
    return appliedSeq - restored.seq === claims.length ? restored : null;
  }

  begin(): void {
    if (this.unusedRestore !== null) this.write(this.current, () => undefined);
  }

  /** Null ends it. `done`: as in `ReplicatedMetadata.write`. */
  write(next: QuarantineReport | null, done: () => void): void {
    this.#deps.metadata.write(QUARANTINE_NOTE, next === null ? '' : JSON.stringify(next), null, done);
  }
}
