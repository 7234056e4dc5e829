/** The reasons for a disconnect, and what the client is told. */
import { PROTOCOLS, type ProtocolName } from '../../base/index.ts';
import { connectionErrors } from './errors.ts';

/** `text`: for the log, where it follows the client's address. */
export type ConnectionError = Readonly<{ code: string; text: string }>;

/**
 * Why a connection ends, unless the client ended it itself. Each protocol has its own words for these
 * reasons.
 */
export type DisconnectReason = Readonly<
  /**
   * The network failed, or the client closed the connection without a DISCONNECT. Everything that it had
   * sent was processed.
   */
  | { type: 'lost' }
  /** This server is no longer active, and it is not known which one is. */
  | { type: 'serverStops' }
  /** The other server is active now. */
  | { type: 'movedToPeer' }
  /** Another client has connected with the same name. */
  | { type: 'takenOver' }
  /** An operator has ended the client's session. */
  | { type: 'sessionEnded' }
  /** An operator has disconnected the client. Its session stays. */
  | { type: 'disconnected' }
  | { type: 'accessRevoked'; error: ConnectionError }
  /** The client has sent nothing for this long. */
  | { type: 'silent'; ms: number }
  /** The client has read nothing for too long, or has fallen too far behind. */
  | { type: 'stalled'; error: ConnectionError }
>;

/** See `GroupMember.hasOverflowed`. */
export const SLOW_CONSUMER: DisconnectReason = {
  type: 'stalled',
  error: { code: 'LS_SLOW_CONSUMER', text: connectionErrors.LS_SLOW_CONSUMER() },
};

/**
 * Returns why a client has left, for operators. `reason`: null if the client ended the connection itself, with a
 * DISCONNECT or through an error.
 */
export function describeDisconnect(
  reason: DisconnectReason['type'] | null,
  error: ConnectionError | null,
  protocol: ProtocolName,
): string {
  if (error !== null) return `the client ${error.text}`;
  switch (reason) {
    case 'lost':
      return `the network failed, or the client closed its connection without a ${PROTOCOLS[protocol].lastFrame}`;
    case 'takenOver':
      return 'another client connected with the same client ID';
    case 'sessionEnded':
      return 'an operator ended its session';
    case 'disconnected':
      return 'an operator disconnected it';
    default:
      return 'the client disconnected';
  }
}

/**
 * `finalBytes`: sent before the stream is closed. `null`: nothing more is sent, whatever is queued. `answers`: the
 * answers that the client still waits for; after them, the protocol calls `Connection.endStream`. `error`: what
 * the log shows; null for nothing.
 */
export type CloseAction = Readonly<{
  finalBytes: Uint8Array | 'answers' | null;
  error: ConnectionError | null;
}>;
