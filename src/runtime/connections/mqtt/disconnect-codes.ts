/**
 * The codes of the DISCONNECT for clients whose connection the server ends. Source: MQTT 5.0 §3.14.2.1, §4.11, §4.13.
 */
import { REASON, type Reason } from '../../../core/mqtt/index.ts';
import type { DisconnectReason } from '../disconnect-reason.ts';

type ServerInitiated = Exclude<DisconnectReason['type'], 'lost'>;

export const DISCONNECT_CODES: Readonly<Record<ServerInitiated, Reason>> = {
  serverStops: REASON.serverShuttingDown,
  // "Use another server" for now, because it may not be permanent.
  movedToPeer: REASON.useAnotherServer,
  takenOver: REASON.sessionTakenOver,
  sessionEnded: REASON.administrativeAction,
  disconnected: REASON.administrativeAction,
  accessRevoked: REASON.administrativeAction,
  silent: REASON.keepAliveTimeout,
  stalled: REASON.quotaExceeded,
};
