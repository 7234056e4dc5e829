/**
 * MQTT 3.1.1 and 5. `Decoder` reads packets, `packetWriter` writes them, `MqttSession` turns a client's
 * packets into requests to the broker, and `Window` tracks the messages in flight to one client. None of them
 * uses sockets or a clock.
 */
export {
  connectPacket,
  DISCONNECT,
  DISCONNECT_AND_END,
  PINGREQ,
  subscribePacket,
  type ConnectTerms,
} from './client-writer.ts';
export { Decoder, ServerDecoder } from './decoder.ts';
export { mqttFaults, MqttViolation, type MqttFaultCode } from './faults.ts';
export {
  type ConnackProperties,
  type DisconnectProperties,
  type Explanation,
  type PacketWriter,
  type WriterParts,
} from './packet-writer.ts';
export {
  type Ack,
  type Auth,
  type Authentication,
  type Connect,
  type Disconnect,
  type ForeignConnect,
  type Level,
  type Packet,
  type Publish,
  type Subscribe,
  type Unsubscribe,
} from './packet.ts';
export { pairsPassed, withPair } from './pair-path.ts';
export { type Connack, type ServerAck, type ServerPacket } from './parse-server.ts';
export { type Permissions } from './permissions.ts';
export { saysText } from './property-reader.ts';
export { PublishCopies } from './publish-copies.ts';
export { encodePublish, publishSize, type PublishContent, type PublishMarks } from './publish.ts';
export { isFailure, REASON, reasonName, REASONS, type Reason } from './reasons.ts';
export {
  MqttSession,
  type Answer,
  type Ask,
  type AuthAnswer,
  type Effect,
  type Exchange,
  type Mechanisms,
  type Outgoing,
  type SessionLimits,
  type SessionParts,
  type Terms,
} from './session/index.ts';
export { packetIdOf, Window, type Sending, type WindowSession, type WindowTerms } from './window.ts';
export { checkTopicFilter, checkTopicName, excessOf, sharedFilter, type TopicLimits } from './topics.ts';
export { isUtf8 } from './utf8.ts';
export { packetWriter } from './writer.ts';
