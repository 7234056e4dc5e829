/**
 * MQTT 3.1.1 and 5. `Decoder` reads packets, `packetWriter` writes them, `MqttSession` turns a client's
 * packets into requests to the broker, and `InflightWindow` tracks the messages in flight to one client. None of them
 * uses sockets or a clock.
 */
export {
  connectPacket,
  DISCONNECT,
  DISCONNECT_AND_END,
  PINGREQ,
  subscribePacket,
  type ConnectPacketFields,
} from './client-writer.ts';
export { Decoder, ServerDecoder } from './decoder.ts';
export { MqttViolation } from './errors.ts';
export { type ConnackProperties, type PacketWriter, type PacketWriterDeps } from './packet-writer.ts';
export {
  type Ack,
  type Auth,
  type Connect,
  type Disconnect,
  type ProtocolLevel,
  type Packet,
  type Publish,
} from './packet.ts';
export { pairsPassed, withPair } from './loop-detection.ts';
export { encodeMessageProperties, type NamedProperties } from '../broker/index.ts';
export { type Connack, type ServerAck, type ServerPacket } from './parse-server.ts';
export { type TopicPermissions } from './permissions.ts';
export { isMarkedUtf8 } from './property-reader.ts';
export { PublishCache } from './publish-cache.ts';
export { encodePublish, publishSize, type PublishContent, type PublishHeader } from './publish.ts';
export { REASON, reasonName, REASONS, type Reason } from './reasons.ts';
export {
  MqttSession,
  secondsLeft,
  type ClientReply,
  type PendingAck,
  type AuthResult,
  type SessionEffect,
  type AuthExchange,
  type AuthMechanisms,
  type DeliveryEncoder,
  type SessionLimits,
  type MqttSessionDeps,
  type SubscriptionMemory,
  type NegotiatedSettings,
} from './session/index.ts';
export {
  packetIdOf,
  InflightWindow,
  type OutboundPublish,
  type WindowSession,
  type WindowSettings,
} from './inflight-window.ts';
export { sharedFilter } from './topics.ts';
export { isUtf8 } from '../../base/index.ts';
export { packetWriter } from './writer.ts';
