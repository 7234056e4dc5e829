/** The network from which clients connect, as seen from this machine. Source: PROTOCOL.md §2 Yield. */

/** `description`: what was found out about the interfaces for clients, for example `eth0 has no link`. */
export type LinkStatus = Readonly<{
  /** Clients can connect through at least one of the interfaces. */
  isUp: boolean;
  description: string;
  /** Whether clients can connect through each of the interfaces; null if there is only one. */
  each: Readonly<{ isUp: boolean; description: string }> | null;
}>;

export interface ClientNetwork {
  /**
   * Checks the link of the interface through which clients reach `host`, and of others that they use. `host`:
   * a name or address of this server. Returns null if there is no such interface or the system doesn't report
   * its link. Never rejects.
   */
  link(host: string): Promise<LinkStatus | null>;
  /**
   * Returns the address that must respond, and whether it does; null if the profile names none. Never
   * rejects.
   */
  probeHost(): Promise<Readonly<{ host: string; isReachable: boolean }> | null>;
}
