/**
 * The hooks of a broker plugin: a component that runs alongside the clients while this server is active. It
 * implements only the hooks that it needs.
 */

export interface BrokerPlugin {
  /**
   * `runs`: operators' commands need it, and it does nothing by itself. `waits`: it acts on other systems. Absent: it
   * begins when clients are allowed. A plugin that has not begun gets no calls, as on the standby.
   */
  readonly inQuarantine?: 'runs' | 'waits';
  /** The server is becoming active and will open its ports. */
  begin?(): void;
  /**
   * Returns true while nothing may be accepted from clients. Call `Connections.checkBackpressure` if that ends
   * without a commit.
   */
  isThrottling?(): boolean;
  /** Everything that previous active servers committed is applied. */
  claimed?(): void;
  /**
   * This server is about to switch over. Finish any work that takes only a moment. Clients are served until then.
   */
  drain?(): Promise<void> | undefined;
  /** Follows `drain`. Make clients stop sending what they would not repeat, and resolve when all of it is accepted. */
  collectSends?(): Promise<void> | undefined;
  /** A drain led to no switchover, and clients are served again. */
  undrained?(): void;
  /** All ready messages were sent. */
  delivered?(): void;
  /** This server is no longer active. */
  end?(): void;
}
