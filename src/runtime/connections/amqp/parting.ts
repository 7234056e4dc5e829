/**
 * What an AMQP client is told when the server parts with it. Only `amqp:connection:forced` makes every library
 * reconnect, so all other conditions are for clients that should not.
 */
import { unreachable } from '../../../base/index.ts';
import { amqpError, CONDITION, type AmqpError } from '../../../core/amqp/index.ts';
import type { ConnectionError, DisconnectReason } from '../disconnect-reason.ts';
import { amqpConnectionErrors } from './errors.ts';

/** `logged`: null if the log shows nothing. */
export type Parting = Readonly<{ told: AmqpError; logged: ConnectionError | null }>;

const forced = (text: string): Parting => ({
  told: amqpError(CONDITION.connectionForced, text),
  logged: null,
});

export const partingAfter = (condition: string, logged: ConnectionError): Parting => ({
  told: amqpError(condition, `the client ${logged.text} [${logged.code}]`),
  logged,
});

/** `isOpen`: the client's open was accepted. */
export function partingFor(reason: Exclude<DisconnectReason, { type: 'lost' }>, isOpen: boolean): Parting {
  switch (reason.type) {
    case 'serverStops':
      return forced('this server is no longer active');
    case 'movedToPeer':
      return forced('the other server is active now');
    case 'takenOver':
      return forced('the client was silent, and another one has connected with its ID');
    case 'sessionEnded':
    case 'disconnected':
      return forced('an operator has disconnected the client');
    case 'silent': {
      const text = amqpConnectionErrors.LS_AMQP_SILENT(reason.ms, isOpen);
      return partingAfter(CONDITION.connectionForced, { code: 'LS_AMQP_SILENT', text });
    }
    case 'stalled':
      return partingAfter(CONDITION.connectionForced, reason.error);
    case 'accessRevoked':
      // Qpid JMS gives up after unauthorized-access, but the directory may accept its next login.
      if (reason.error.code === 'LS_LDAP_ENDED')
        return partingAfter(CONDITION.connectionForced, reason.error);
      return partingAfter(CONDITION.unauthorizedAccess, reason.error);
    default:
      return unreachable(reason);
  }
}
