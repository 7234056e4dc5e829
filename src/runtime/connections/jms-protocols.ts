/** The handlers for the protocols of the JMS layer. `base/protocols.ts` has everything else about them. */
import { amqpProtocol } from './amqp/amqp-protocol.ts';
import type { JmsServiceDeps } from './jms/jms-service.ts';
import { openWireProtocol } from './openwire/openwire-protocol.ts';
import type { StompOptions } from './stomp/options.ts';
import { StompHandler } from './stomp/stomp-handler.ts';

export const jmsProtocols = ({
  stomp,
}: Readonly<{ stomp?: StompOptions | undefined }>): JmsServiceDeps['protocols'] => ({
  amqp: amqpProtocol,
  openwire: openWireProtocol,
  stomp: (deps) => ({ createHandler: (connection) => new StompHandler(connection, deps, stomp) }),
});
