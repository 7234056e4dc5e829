/** What a client is told when the server ends its connection. */
import { unreachable } from '../../../base/index.ts';
import type { ConnectionError, DisconnectReason } from '../disconnect-reason.ts';

/** `logged`: null if the log shows nothing. `isFinal`: the client should not reconnect. */
export type PartingWords = Readonly<{ text: string; logged: ConnectionError | null; isFinal: boolean }>;

const plain = (text: string): PartingWords => ({ text, logged: null, isFinal: false });

export const wordsFor = (logged: ConnectionError, isFinal = false): PartingWords => ({
  text: `the client ${logged.text} [${logged.code}]`,
  logged,
  isFinal,
});

/** `silence`: returns the protocol's error for a client that has sent nothing for this long. */
export function partingWords(
  reason: Exclude<DisconnectReason, { type: 'lost' }>,
  silence: (ms: number) => ConnectionError,
): PartingWords {
  switch (reason.type) {
    case 'serverStops':
      return plain('this server is no longer active');
    case 'movedToPeer':
      return plain('the other server is active now');
    case 'takenOver':
      return plain('the client was silent, and another one has connected with its ID');
    case 'sessionEnded':
    case 'disconnected':
      return plain('an operator has disconnected the client');
    case 'silent':
      return wordsFor(silence(reason.ms));
    case 'stalled':
      return wordsFor(reason.error);
    case 'accessRevoked':
      // The directory may accept its next login.
      return wordsFor(reason.error, reason.error.code !== 'LS_LDAP_ENDED');
    default:
      return unreachable(reason);
  }
}
