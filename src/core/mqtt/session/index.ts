/**
 * The protocol state of one client. `MqttSession` takes the client's packets and returns what to do (`SessionEffect`).
 * `DeliveryEncoder` turns messages into packets. The other files each handle one kind of packet.
 */
export { type ClientReply, type PendingAck, type SessionEffect, type NegotiatedSettings } from './effect.ts';
export { type DeliveryEncoder } from './delivery-encoder.ts';
export {
  type AuthResult,
  type AuthExchange,
  type AuthMechanisms,
  type SessionLimits,
  type MqttSessionDeps,
  type SubscriptionMemory,
} from './deps.ts';
export { secondsLeft } from './expiry.ts';
export { MqttSession } from './session.ts';
