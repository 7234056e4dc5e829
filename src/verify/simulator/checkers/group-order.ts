/** Checks that no worker sees a message before all earlier ones of its group were seen. Source: docs/reference/queues.md. */
import type { JmsMessage } from '../jms/jms-log.ts';
import type { Checker, CheckerView } from './checker.ts';

export function groupOrder({ jms }: CheckerView): Checker {
  const seen = new Set<JmsMessage>();
  return {
    guarantee: 'a message group keeps its order',
    onJmsDelivery: ({ clientId, copy: { message } }) => {
      const { groupId, number } = message;
      if (groupId === undefined) return null;
      seen.add(message);
      const previous = jms?.messages.findLast(
        (one) => one.number < number && one.groupId === groupId && one.isAccepted,
      );
      return previous === undefined || seen.has(previous)
        ? null
        : `${clientId} got ${message.id} before ${previous.id} of the same group`;
    },
  };
}
