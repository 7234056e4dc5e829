/**
 * AMQP 1.0 without sockets, clock or broker. `AmqpConnection` is the server's side of a connection, `OutboundConnection`
 * that of a forward, and `AmqpClient` a client for tests. `AmqpReader` and `AmqpWriter` are the codec for values.
 */
export { AmqpClient, type AmqpClientLink, type ClientLinkEvents } from './client.ts';
export { AmqpConnection, type AmqpHandler } from './connection.ts';
export {
  ACCEPTED,
  amqpError,
  OUTCOME_SYMBOLS,
  RELEASED,
  type AmqpError,
  type AmqpOutcome,
  type DeliveryState,
} from './delivery-state.ts';
export { AmqpFrameDecoder, PROTOCOL_HEADER, type ProtocolLayer } from './frame-decoder.ts';
export { encodeAmqpFrame } from './frame-writer.ts';
export { IncomingLink, type IncomingDelivery, type IncomingHandler } from './incoming-link.ts';
export { type AmqpLimits, type AmqpLink, type LinkAnswer, type LinkEnd } from './link.ts';
export { OutgoingLink, type OutgoingDelivery, type OutgoingHandler } from './outgoing-link.ts';
export {
  type AmqpAttach,
  type AmqpOpen,
  type Performative,
  type PerformativeDraft,
  type PerformativeOf,
} from './performatives.ts';
export { amqpCoordinator, amqpSource, amqpTarget, type AmqpSource, type AmqpTarget } from './terminus.ts';
export {
  decodeTransactionRequest,
  encodeTransactionRequest,
  type TransactionRequest,
} from './transaction-request.ts';
export { DESCRIPTOR } from './descriptors.ts';
export { AmqpViolation, CONDITION, overAmqpLimit } from './errors.ts';
export { AmqpReader, decodeAmqpValue } from './reader.ts';
export {
  amqp,
  amqpNumber,
  amqpText,
  amqpTypeOf,
  NO_FIELDS,
  type AmqpDescribed,
  type AmqpFields,
  type AmqpValue,
} from './value.ts';
export { AmqpWriter, encodeAmqpValue } from './writer.ts';
export { amqpIdText, AmqpMessage, NO_SECTION, unlessMalformed, type AmqpProperties } from './message.ts';
export { OutboundConnection, type OutboundEnd } from './outbound-connection.ts';
export {
  FORWARD_LINK,
  FORWARD_TEXT_MAX,
  forwardAnnotationOf,
  HOPS_TEXT_MAX,
  withForwardAnnotation,
} from './forward-extension.ts';
export { valueJson, valueText } from './json.ts';
