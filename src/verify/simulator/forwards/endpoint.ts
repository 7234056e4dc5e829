/** The interface of an endpoint: a destination behind its protocol. */
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { LocalClock } from '../time/local-clock.ts';

export interface SimEndpoint {
  /** The largest number of unconfirmed messages that a connection has had. */
  readonly inFlight: number;
  /** Returns the connections of one server process. */
  port(process: LocalClock): Partial<Pick<Forwarding, 'dial' | 'batchDestination'>>;
  /** Closes all connections. */
  disconnect(): void;
  /** Call this when an outage has started or ended. */
  changed?(): void;
}
