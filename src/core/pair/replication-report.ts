/** What the active server measures of its replication, for the status. Source: PROTOCOL.md §2 Progress, §5. */

export type ReplicationReport = Readonly<{
  /** How long the oldest entry has been waiting for its commit; 0 if none is waiting. */
  ackDelayMs: number;
  /** How long no entry has been committed although one is waiting; 0 if none is. */
  stalledMs: number;
  /**
   * What the oldest entry is waiting for: this server's disk, its way to the standby, or the standby, which has
   * all of it or has not reported. Null if none is waiting.
   */
  waitsFor: 'disk' | 'line' | 'standby' | null;
  /** Producers have had to wait for the line or the standby during most of the last seconds. */
  isThrottling: boolean;
  /** The rate at which the standby has received data during the last seconds. */
  bytesPerSecond: number;
}>;

export type SyncReport = Readonly<{
  percent: number;
  megabytesPerSecond: number;
  entriesToGo: number;
  /** An estimate. Like the next fields, absent in the standby's own report. */
  bytesToGo?: number;
  /** The rate at which clients add to the journal. */
  incomingMegabytesPerSecond?: number;
  /**
   * `tooSlow`: messages come in at least as fast as they are copied. `stalled`: nothing has arrived for
   * `ackTimeout`. `paused`: the standby has caught up, but has failed repeatedly and must wait (rule Progress).
   */
  outlook?: 'catchingUp' | 'tooSlow' | 'stalled' | 'paused';
  /** Time until the standby has caught up, or until its pause ends; null if it can't be estimated. */
  secondsLeft?: number | null;
}>;
