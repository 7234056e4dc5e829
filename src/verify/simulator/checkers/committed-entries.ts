/**
 * Checks that a committed entry is never replaced by another at the same position of the journal, and that a
 * server has every committed entry when it becomes active. The running checksum at a position covers all entries
 * up to it. Rules Ack, Claim.
 */
import { required } from '../../../base/index.ts';
import { stampText, type Seq } from '../../../core/pair/index.ts';
import type { SimDisk } from '../disk/sim-disk.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Checker, InvariantViolation, CheckerView } from './checker.ts';

/** The entry that was committed at one position. */
type Committed = Readonly<{ epoch: number; chain: number }>;

export function committedEntries({ pair }: CheckerView): Checker {
  const committedAt = new Map<number, Committed>();
  let newest = 0;
  /**
   * For each claim, the newest committed entry at the time of the server's last step. The server may have been
   * frozen since then, while the answers for its first commit were in flight.
   */
  const newestAtClaim = new Map<string, number>();
  /** The last claim that was checked for each server. */
  const serving = new Map<string, string>();

  const entryAt = (disk: SimDisk, at: Seq | number): Committed | null => {
    const { journal } = disk.contentOf(required(disk.current, 'the present store'));
    if (at === journal.start.last.seq) return { epoch: journal.start.last.epoch, chain: journal.start.chain };
    const entry = journal.entries[at - journal.start.last.seq - 1];
    return entry === undefined ? null : { epoch: entry.epoch, chain: entry.chain };
  };
  const differs = (a: Committed | null, b: Committed): boolean => a?.epoch !== b.epoch || a.chain !== b.chain;

  /** A claim's first commit covers the server's whole journal. Any entry that is missing at that point is lost. */
  const checkClaim = ({ me, pair: { context } }: ServerCore): InvariantViolation => {
    if (context.claim === null || serving.get(me) === context.claim.claimId) return null;
    serving.set(me, context.claim.claimId);
    const last = newestAtClaim.get(context.claim.claimId) ?? newest;
    const known = committedAt.get(last);
    if (known === undefined) return null;
    const { disk } = pair.machines[me];
    const { start } = disk.contentOf(required(disk.current, 'the present store')).journal;
    if (start.last.seq > last || !differs(entryAt(disk, last), known)) return null;
    return `the ${me} is active in epoch ${context.claim.epoch} without entry ${last}, which was committed in epoch ${known.epoch}`;
  };

  return {
    guarantee: 'committed entries never change, and the active server has all of them',
    onTransition: ({ pair: { context } }: ServerCore): InvariantViolation => {
      if (context.claim !== null) newestAtClaim.set(context.claim.claimId, newest);
      return null;
    },
    onCommit: (server: ServerCore, stamp): InvariantViolation => {
      const violation = checkClaim(server);
      if (violation !== null) return violation;
      const { disk } = pair.machines[server.me];
      const now = required(entryAt(disk, stamp.seq), `the entry ${stampText(stamp)} just committed`);
      const before = committedAt.get(stamp.seq);
      if (before !== undefined && differs(now, before))
        return `two entries were committed at ${stamp.seq}: in epoch ${before.epoch} and in epoch ${now.epoch}`;
      committedAt.set(stamp.seq, now);
      newest = Math.max(newest, stamp.seq);
      return null;
    },
  };
}
