/** The network from which clients connect, as seen from this machine. Source: PROTOCOL.md §2 Yield. */

/** `description`: what was found out about the interfaces for clients, for example `eth0 has no link`. */
export type Link = Readonly<{
  /** Clients can connect through at least one of the interfaces. */
  isUp: boolean;
  sight: string;
  /** Whether clients can connect through each of the interfaces; null if there is only one. */
  each: Readonly<{ isUp: boolean; sight: string }> | null;
}>;

export interface ClientNetwork {
  /**
   * Checks the link of the interface through which clients reach `host`, and of others that they use. `host`:
   * a name or address of this server. Returns null if there is no such interface or the system doesn't report
   * its link. Never rejects.
   */
  link(host: string): Promise<Link | null>;
  /**
   * Returns the address that must respond, and whether it does; null if the profile names none. Never
   * rejects.
   */
  answer(): Promise<Readonly<{ host: string; answers: boolean }> | null>;
}
