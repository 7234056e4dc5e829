/** The interface of a protocol. MQTT implements it in `mqtt/`. All others share the one in `jms/`: see `jms-protocols.ts`. */
import type { BrokerPlugin } from './broker-plugin.ts';
import type { Connection } from './connection.ts';
import type { ProtocolHandler } from './protocol-handler.ts';

/** A protocol as used by one server. */
export interface Protocol extends BrokerPlugin {
  /** Called for a new connection, before the client has sent anything. */
  createHandler(connection: Connection): ProtocolHandler;
  /** The object with the options has new values. */
  optionsChanged?(): void;
  /** Backpressure has ended, or a full disk has space again. */
  resumed?(): void;
  /**
   * Applies changed users and rules to what the protocol keeps outside of sessions. Each step returns its work: see
   * `AccessReview`. The text for `warn` continues the sentence "A client …".
   */
  reviewAccess?(warn: (code: string, text: string) => void): Iterable<number>;
}
