/**
 * What an AMQP client is told when the server parts with it. Only `amqp:connection:forced` makes every library
 * reconnect, so all other conditions are for clients that should not.
 */
import { amqpError, CONDITION, type AmqpError } from '../../../core/amqp/index.ts';
import type { ConnectionError, DisconnectReason } from '../disconnect-reason.ts';
import { jmsErrors } from '../jms/errors.ts';
import { partingWords, wordsFor } from '../jms/parting.ts';

/** `logged`: null if the log shows nothing. */
export type Parting = Readonly<{ told: AmqpError; logged: ConnectionError | null }>;

export const partingAfter = (condition: string, logged: ConnectionError): Parting => ({
  told: amqpError(condition, wordsFor(logged).text),
  logged,
});

/** `isOpen`: the client's open was accepted. */
export function partingFor(reason: Exclude<DisconnectReason, { type: 'lost' }>, isOpen: boolean): Parting {
  const { text, logged, isFinal } = partingWords(reason, (ms) => ({
    code: 'LS_AMQP_SILENT',
    text: jmsErrors.LS_AMQP_SILENT(ms, isOpen),
  }));
  return {
    told: amqpError(isFinal ? CONDITION.unauthorizedAccess : CONDITION.connectionForced, text),
    logged,
  };
}
