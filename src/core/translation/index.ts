/**
 * Translates addresses and messages between AMQP and the broker, whose own form is that of MQTT. A message is stored as
 * it arrived, and translated only for a consumer of the other protocol. Only `readAmqpMessage` refuses anything: a
 * message that was stored can always be translated. Source: docs/clients/amqp.md.
 */
export {
  addressesIn,
  addressText,
  DESTINATION_CAPABILITIES,
  kindOfAddress,
  kindOfCapabilities,
  parseAddress,
  splitAddress,
  temporaryDestination,
  type Destination,
  type DestinationKind,
  type Naming,
  writtenAddress,
  writtenText,
  type WrittenAddress,
} from './addresses.ts';
export { contentAt, readAmqpMessage, withDelay, type IncomingMessage } from './from-amqp.ts';
export { mqttText } from './mqtt-text.ts';
export {
  annotationOf,
  mergeAnnotations,
  toAmqp,
  valueIn,
  withRemainingDelay,
  type OutgoingTerms,
} from './to-amqp.ts';
export { bodyIncludes, shownBodyOf, bodyOf, toMqtt } from './to-mqtt.ts';
export {
  originalQueueOf,
  withOriginalTopic,
  withMessageId,
  withoutExpiry,
  withoutUserId,
  withQueue,
  withTo,
} from './changed-properties.ts';
export { hopOf, hopsAfter, storedHops, withStoredHops } from './hops.ts';
export { delayOf, fromJms, type JmsMessage } from './from-jms.ts';
export { toJms, type DeliveredJms } from './to-jms.ts';
export { isMark, NO_ID_MARK, rememberedId } from './received-mark.ts';
export { valueText } from '../amqp/index.ts';
export { jmsViewOf } from './jms-view.ts';
export { exportLine, importLine } from './message-line.ts';
export { LineError } from './typed-json.ts';
export { mqttStamp, userIdIn, type UserIdRule } from './user-id.ts';
