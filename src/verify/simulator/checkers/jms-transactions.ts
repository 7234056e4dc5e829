/**
 * Checks that a transaction is all or nothing. It stores all its messages or none, and none after a rollback. A message
 * that it moves is in exactly one of the two queues, even if the answer to the commit was lost. Source: AMQP 1.0 §4.4.
 */
import { storedCopiesOf, type JmsMessage, type JmsQueued, type JmsTransaction } from '../jms/jms-log.ts';
import type { Checker, CheckerView, InvariantViolation } from './checker.ts';

export function jmsTransactions({ jms }: Pick<CheckerView, 'jms'>): Checker {
  return {
    guarantee: 'a transaction is all or nothing',
    onJmsEnd: (queued) =>
      [
        ...(jms?.transactions.map(checkSends) ?? []),
        ...(jms?.messages.map((message) => checkMove(message, queued)) ?? []),
      ].find((violation) => violation !== null) ?? null,
  };
}

function checkSends(transaction: JmsTransaction): InvariantViolation {
  const { name, copies, outcome } = transaction;
  const stored = storedCopiesOf(transaction).length;
  if (stored > 0 && outcome === 'rolledBack')
    return `${name} was rolled back, but has stored ${stored} messages`;
  return stored === 0 || stored === copies.length
    ? null
    : `${name} has stored ${stored} of ${copies.length} messages`;
}

function checkMove(message: JmsMessage, queued: JmsQueued): InvariantViolation {
  const { kind, source } = message;
  if (kind !== 'moved' || source === null) return null;
  const places = storedCopiesOf(message).length + (queued.has(source) ? 1 : 0);
  return places === 1 ? null : `${source.id} is in ${places} places after its move`;
}
