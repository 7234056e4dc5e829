/**
 * Handles the client's DISCONNECT, and chooses the reason for the server's. Source: MQTT 3.1.1 §3.14; MQTT
 * 5.0 §3.14.
 */
import { unexpected } from '../errors.ts';
import type { Disconnect } from '../packet.ts';
import { isServerReason, REASON, type Reason } from '../reasons.ts';
import type { SessionClient } from './client.ts';
import type { SessionEffect } from './effect.ts';
import type { SessionLimits } from './deps.ts';

/** Throws `MqttViolation`. */
export function handleDisconnect(
  { connect }: SessionClient,
  { reason, expirySeconds }: Disconnect,
  { sessionExpirySecondsMax }: SessionLimits,
): SessionEffect {
  // Such a session can't be kept any more, because parts of it were left out from the start.
  if (connect.expirySeconds === 0 && expirySeconds !== null && expirySeconds > 0)
    throw unexpected(5, '3.14.2.2.2', 'a session expiry in DISCONNECT although CONNECT had none');
  return {
    type: 'depart',
    // Only a normal disconnection cancels the will: MQTT-3.14.4-3 of both versions.
    will: reason === REASON.normalDisconnection ? 'forgotten' : 'kept',
    expirySeconds: expirySeconds === null ? null : Math.min(expirySeconds, sessionExpirySecondsMax),
  };
}

/**
 * Returns the reason to send to a connected client when its connection is closed. DISCONNECT has no code for
 * a wrong password. Source: MQTT 5.0 §3.14.2.1.
 */
export const disconnectCode = (reason: Reason): Reason => {
  if (reason === REASON.badUserNameOrPassword) return REASON.notAuthorized;
  return isServerReason('disconnect', reason) ? reason : REASON.unspecifiedError;
};
