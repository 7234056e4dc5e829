/**
 * Compares both stores before a server is forced to be active, and shows what would be missing. It uses the
 * other server's status if it is responding, its last report, and its last mark on the share. Source:
 * PROTOCOL.md §1 (mark), §2 Force.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { isNewer, lockLabels, type Stamp } from '../pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';

/** The origin of a stamp. `at`: its time (ms since 1970); null if not known. */
type StampSource = Readonly<{
  stamp: Stamp;
  from: 'its status' | 'its last report' | `${'its' | 'the'} last mark ${string}`;
  at: number | null;
}>;

export type ForceLoss = Readonly<{
  server: ServerName;
  own: Stamp;
  /** The newest stamp that is known of the other server's store; null if there is none. */
  other: StampSource | null;
  /**
   * The number of journal entries that the other server certainly has and this one is missing. There may be
   * more.
   */
  entries: number;
  /** The other server may have acknowledged messages without this one. */
  wasAlone: boolean;
  /** The time of the backup from which this store was restored; absent if it was not. */
  restoredBackupAt?: number | undefined;
}>;

/** `peer`: the current status of the other server; null if it is not responding. */
export function forceLoss(own: ReportedStatus, peer: ReportedStatus | null): ForceLoss {
  const other = newestOf(own, peer);
  return {
    server: own.server,
    own: own.stamp,
    other,
    restoredBackupAt: own.restoredBackupAt,
    entries:
      other !== null && isNewer(other.stamp, own.stamp) ? Math.max(0, other.stamp.seq - own.stamp.seq) : 0,
    wasAlone: !own.isNamed || isBehindMark(own) || (other !== null && isNewer(other.stamp, own.stamp)),
  };
}

const isBehindMark = ({ share, stamp }: ReportedStatus): boolean =>
  isNewer(share.mark?.stamp ?? stamp, stamp);

function newestOf(own: ReportedStatus, peer: ReportedStatus | null): StampSource | null {
  const { mark } = own.share;
  const { stamp, since, state } = own.peer;
  const sources: (StampSource | null)[] = [
    peer === null ? null : { stamp: peer.stamp, from: 'its status', at: null },
    // A store that is behind its own mark was reverted. If both were in sync, the other one has those entries.
    mark !== null &&
    (mark.holder !== own.server || (isBehindMark(own) && own.inSync.includes(otherServer(own.server))))
      ? {
          stamp: mark.stamp,
          from: `${mark.holder === own.server ? 'the' : 'its'} last mark ${lockLabels(own.lock).where}`,
          at: timeIn(mark.at),
        }
      : null,
    stamp === null ? null : { stamp, from: 'its last report', at: state === 'DEAD' ? since : null },
  ];
  return sources.reduce((best, next) =>
    next !== null && (best === null || isNewer(next.stamp, best.stamp)) ? next : best,
  );
}

function timeIn(text: string): number | null {
  const at = Date.parse(text);
  return Number.isNaN(at) ? null : at;
}
