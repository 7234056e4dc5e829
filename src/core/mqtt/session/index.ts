/**
 * The protocol state of one client. `MqttSession` takes the client's packets and returns what to do (`Effect`).
 * `DeliveryEncoder` turns messages into packets. The other files each handle one kind of packet.
 */
export { type Answer, type Ask, type Effect, type Terms } from './effect.ts';
export { type Outgoing } from './outgoing.ts';
export {
  type AuthAnswer,
  type Exchange,
  type Mechanisms,
  type SessionLimits,
  type SessionParts,
} from './parts.ts';
export { MqttSession } from './session.ts';
