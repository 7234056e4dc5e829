/** The server's open: the capabilities and properties by which a client learns what it can use. Source: AMQP 1.0 §2.7.1. */
import { amqp, type AmqpOpen, type AmqpValue } from '../../../core/amqp/index.ts';

export const SOLE_CONNECTION = 'sole-connection-for-container';

const OFFERED = [SOLE_CONNECTION, 'ANONYMOUS-RELAY', 'SHARED-SUBS', 'DELAYED_DELIVERY'];

/**
 * `failover`: the other server as `host:port`; null unless an operator has set it for the listener. Qpid JMS replaces the
 * addresses in its URL with it, so a wrong guess would end its failover.
 */
export function serverOpen(
  version: string,
  failover: string | null,
): Pick<AmqpOpen, 'offered' | 'properties'> {
  const properties = new Map<string, AmqpValue>(
    Object.entries({ product: 'Lockstep', version, 'queue-prefix': 'queue://', 'topic-prefix': 'topic://' }),
  );
  const [, host, port] = /^\[?(.+?)\]?:(\d+)$/.exec(failover ?? '') ?? [];
  if (host !== undefined) {
    const server = amqp.fields(
      Object.entries({ 'network-host': host, hostname: host, port: amqp.int(Number(port)) }),
    );
    properties.set('failover-server-list', amqp.list([server]));
  }
  return { offered: OFFERED, properties };
}
