/**
 * A client's conversation. `MqttSession` takes the client's packets and returns what to do (`Effect`).
 * `Outgoing` turns messages into packets. The files are divided by subject: connecting, authenticating,
 * incoming (messages from the client), subscribing, outgoing, closing.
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
