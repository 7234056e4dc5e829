/**
 * The client side of an active server. This directory has what every protocol needs: streams from the
 * listeners, the identity of clients, time limits and proposals. Each protocol has a subdirectory, such as
 * `mqtt/`. All sockets and timers come from the ports. The pair opens, drains and closes `Connections`.
 */
export { Connections, type ConnectionsDeps } from './connections.ts';
export { type ConnectionsStats } from './connections-stats.ts';
export { type Connection } from './connection.ts';
export { Admission } from './admission.ts';
export { type BrokerPlugin } from './broker-plugin.ts';
export { type ConnectionContext } from './connection-context.ts';
export { type JmsClient } from './jms/jms-client.ts';
export { JmsService } from './jms/jms-service.ts';
export { amqpOptions, type AmqpOptions } from './jms/options.ts';
export { jmsProtocols } from './jms-protocols.ts';
export { type StompOptions } from './stomp/options.ts';
export { mqttProtocol, type MqttProtocolDeps, type SysInfoSource } from './mqtt/mqtt-protocol.ts';
export { liveBoundsOf, mqttOptions, sessionLimitsOf, type MqttOptions } from './mqtt/options.ts';
export {
  type Declarations,
  type Lifetimes,
  type RoutingOutcome,
  type DestinationOwner,
  type DestinationRefusal,
  type Destinations,
  type DestinationQuotas,
  type DestinationSends,
  type Subscriptions,
  type CommitTerms,
  type Resolution,
  type OpenCallbacks,
  type QueueHandle,
  type SubscriptionName,
  type TopicSelection,
  type Transaction,
  type TransactionTerms,
  type Decider,
} from './destinations.ts';
export {
  type Intake,
  type IntakeMessage,
  type IntakeObstacle,
  type IntakeSource,
  type PositionKey,
} from './intake.ts';
export { SharedBudget } from './memory-budget.ts';
export type { Waiter } from './space-gate.ts';
export { readTraffic, type ClientTraffic } from './traffic/client-traffic.ts';
export { TrailKeeper, type TrailSettings } from './trail-keeper.ts';
