/**
 * Checks that the in-sync stores are complete: every store in the record has all committed entries on disk, unless
 * it is marked incomplete. The server of any such store may become active next, and then has only the data on its
 * disk. The check reads the share and both disks, and does not rely on the servers' own view. Rules Ack, Shrink,
 * Grow.
 */
import { required, SERVERS } from '../../../base/index.ts';
import { seq, stampText, type Stamp, type StoreId } from '../../../core/pair/index.ts';
import type { SimDisk } from '../disk/sim-disk.ts';
import type { Checker, InvariantViolation, CheckerView } from './checker.ts';

/** The newest committed entry; its running checksum covers all earlier ones. */
type Newest = Readonly<{ stamp: Stamp; chain: number }>;

export function namedHoldAll({ pair }: CheckerView): Checker {
  let newest: Newest | null = null;

  const chainAt = (disk: SimDisk, store: StoreId, at: number): number | null => {
    const { journal } = disk.contentOf(store);
    if (at === journal.start.last.seq) return journal.start.chain;
    return at > journal.syncedSeq ? null : (journal.entryAt(seq(at))?.chain ?? null);
  };
  /** If the journal starts after the entry, it was installed or trimmed there, and the state includes the entry. */
  const holds = (disk: SimDisk, store: StoreId, { stamp, chain }: Newest): boolean =>
    disk.contentOf(store).journal.start.last.seq > stamp.seq || chainAt(disk, store, stamp.seq) === chain;

  const check = (): InvariantViolation => {
    const known = newest;
    if (known === null) return null;
    // Usually both stores have the entry, so there is no need to read the share.
    const incomplete = SERVERS.filter((name) => {
      const { disk } = pair.machines[name];
      return disk.current === null || !holds(disk, disk.current, known);
    });
    if (incomplete.length === 0) return null;
    const reading = pair.lockBackend.reading();
    if (reading.kind !== 'record') return null;
    for (const name of incomplete) {
      const { disk } = pair.machines[name];
      const store = reading.record.inSync[name];
      // A store that is lost or marked incomplete stays in the record for a while, but no server becomes active
      // with it.
      if (store === undefined || disk.stores.get(store)?.identity.isComplete !== true) continue;
      if (holds(disk, store, known)) continue;
      return `the record names the ${name}'s store, which has no durable copy of committed entry ${stampText(known.stamp)}`;
    }
    return null;
  };

  return {
    guarantee: 'every store in the record has all committed entries',
    onCommit: (server, stamp) => {
      const { disk } = pair.machines[server.me];
      const store = required(disk.current, 'the present store');
      const { journal } = disk.contentOf(store);
      const entry = journal.entryAt(stamp.seq);
      if (
        entry !== null &&
        (newest === null || stamp.seq > newest.stamp.seq || stamp.epoch > newest.stamp.epoch)
      )
        newest = { stamp, chain: entry.chain };
      return check();
    },
    onTransition: check,
  };
}
