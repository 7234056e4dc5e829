/** The status that a server reports about itself and the pair, for people and for programs that evaluate it. */
import type { ServerName } from '../../base/index.ts';
import type {
  UnmetNeed,
  LockLocation,
  HealthCheck,
  Mark,
  ReplicationReport,
  Stamp,
  StateName,
  SyncReport,
} from '../pair/index.ts';

/** The basis of a verdict: everything about the pair, except for what takes long to count. */
export type ReportedStatus = Readonly<{
  server: ServerName;
  state: StateName;
  /** Time of the last change of state (wall clock in milliseconds). */
  since: number;
  /**
   * When this server became active. Unlike `since`, it stays when the standby leaves or joins. Absent if it is
   * not active.
   */
  activeSince?: number;
  /** Reason for the last change of state, as in the log. */
  why: string;
  /** The state of the peer as seen by this server, and since when (wall clock in milliseconds). */
  peer: Readonly<{
    state: StateName | 'DEAD';
    since: number;
    /** The last entry that the peer has reported; null if it has reported nothing since this server started. */
    stamp: Stamp | null;
    /** When this server last heard the peer (wall clock in milliseconds); null if it has not since it started. */
    heardAt: number | null;
    /** Number of heartbeats in a row that are missing, while the peer is not DEAD yet. Absent if fewer than two. */
    missedHeartbeats?: number;
    /** The peer's last report was a clean stop. Absent otherwise. */
    isStopped?: boolean;
  }>;
  lock: LockLocation &
    Readonly<{
      isHeld: boolean;
      /** The lock is on this file, because a lost machine still has `path`. */
      reliefFile: string | null;
      isKeeperAlive: boolean;
      /** The other server can't be heard but is active, because the share shows that it has the lock. */
      isPeers?: boolean;
    }>;
  /**
   * The server is active but has not answered clients for a second or longer: it has lost the other server,
   * and the record does not name it alone yet (rule Shrink).
   */
  isHoldingBack: boolean;
  /**
   * The time of the backup from which this store was restored, until the server is active or follows the other one.
   * Absent otherwise.
   */
  restoredBackupAt?: number;
  /** True if the other server refuses this machine, because another one has replaced it. Absent otherwise. */
  isReplaced?: boolean;
  /** It has just left the active role in a switchover. Absent otherwise. */
  hasHandedOver?: boolean;
  /** The usual time of a write to the store, if it has been too long for some time. Absent otherwise. */
  slowWriteMs?: number;
  /** The addresses of two running machines that both connect as the other server. Absent if there is only one. */
  rivalPeers?: readonly string[];
  /** The record belongs to another pair. Absent otherwise. */
  isRecordForeign?: boolean;
  /** Host names of the peer, the gateway or the witness that this server needs and can't resolve. Absent if none. */
  unresolvedNames?: readonly string[];
  /** An operator has cleared this server of the record's pair, and it has joined none since. Absent otherwise. */
  isCleared?: boolean;
  /** The entry that a bug keeps this server from applying. Absent if there is none. */
  failedEntry?: number;
  /**
   * This server has cut a bad tail, or the pair was once forced, and the other store is not in sync to show what is
   * missing. Absent otherwise.
   */
  isLossPossible?: boolean;
  /** The epoch of the claim that this server has made or follows; 0 before the first. */
  epoch: number;
  /** The servers whose stores the record names, as last read or written. */
  inSync: readonly ServerName[];
  /**
   * The record names this store, or the other server has left everything that it is missing on the share
   * (rule Stop).
   */
  isNamed: boolean;
  /** The last entry in this server's journal. */
  stamp: Stamp;
  /** The stamp below which this store must not claim; null if the record has none for it. */
  floor: Stamp | null;
  /** What the standby has not stored yet; null if there is none. */
  lag: Readonly<{ entries: number; bytes: number }> | null;
  /** Absent if this server is not active. */
  replication?: ReplicationReport;
  /** The synchronisation in progress; null if there is none. */
  sync: SyncReport | null;
  share: Readonly<{
    isReachable: boolean;
    recordVersion: number | null;
    /** The mark of the last lock holder, as last read; null if there is none. */
    mark: Mark | null;
  }>;
  gateway: Readonly<{
    hasEverAnswered: boolean;
    /** The gateway's last answer; null if it has not been asked yet. */
    lastAnswered: boolean | null;
  }>;
  /** The results of this server's own checks, with their times. */
  looks: readonly HealthCheck[];
  /** What the peer reports as missing; null if it is not connected. */
  peerLacks: readonly UnmetNeed[] | null;
}>;
