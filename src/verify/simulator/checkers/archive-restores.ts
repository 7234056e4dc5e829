/**
 * Checks that an archive has one history, that each of its base backups with the following entries equals the pair's
 * state, and that it catches up. Source: docs/internals/archive.md.
 */
import type { Checker, CheckerView } from './checker.ts';

/** A quiet pair writes an entry now and then, so the archive may lack the last ones. */
const CATCH_UP_MS = 4_000;

export function archiveRestores({ pair, archive }: CheckerView): Checker {
  /** The times of the latest commits, by entry. */
  const commits = new Map<number, number>();
  return {
    guarantee: "an archive's base backups and entries give the pair's state",
    onCommit: (_, { seq }) => {
      if (archive !== null) commits.set(seq, pair.clock.now());
      return archive?.fault ?? null;
    },
    onEnd: () => {
      const [{ active }, now] = [pair, pair.clock.now()];
      if (archive === null || active === null) return null;
      const { timeline, fault, backAt } = archive;
      const last = timeline?.position.last.seq ?? 0;
      if (fault !== null) return fault;
      if (timeline !== null && last === active.replication.replica.appliedSeq)
        return timeline.digestAt(last) === active.broker.digest()
          ? null
          : `its state after entry ${last} differs`;
      const missing = [...commits].find(
        ([seq, at]) => seq > last && Math.max(at, backAt) + CATCH_UP_MS < now,
      );
      return missing === undefined
        ? null
        : `it has only ${last} entries, long after the commit of ${missing[0]}`;
    },
  };
}
