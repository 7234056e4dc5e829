/**
 * Checks that a message is stored once, although Qpid JMS has sent it again, or a program has repeated its transaction
 * with `_AMQ_DUPL_ID`. Source: docs/clients/amqp.md.
 */
import { storedCopiesOf, type JmsMessage } from '../jms/jms-log.ts';
import type { Checker, CheckerView, InvariantViolation } from './checker.ts';

export function jmsStoredOnce({ jms }: Pick<CheckerView, 'jms'>): Checker {
  return {
    guarantee: 'an AMQP message that is sent again is stored once',
    onJmsDelivery: ({ copy }) => check(copy.message),
    onJmsEnd: () => jms?.messages.map(check).find((violation) => violation !== null) ?? null,
  };
}

function check(message: JmsMessage): InvariantViolation {
  const stored = storedCopiesOf(message);
  // A message that is moved has no duplicate ID: see jms-transactions.ts.
  if (stored.length <= 1 || message.kind === 'moved') return null;
  return `${stored.map(({ text }) => text).join(' and ')} are stored`;
}
