/**
 * Checks at each commit that an order is in exactly one queue, until a worker acknowledges it or the operator deletes it.
 * So a move or return is all or nothing, and pushes nothing out of a full queue. Source: docs/reference/queues.md.
 */
import type { Checker, CheckerView } from './checker.ts';

export function onePlace({ orders }: Pick<CheckerView, 'orders'>): Checker {
  return {
    guarantee: 'a message is in exactly one queue until it is acknowledged or deleted',
    onOrdersChanged: ({ arrived, left }) => {
      for (const { order, queue } of [...arrived, ...left]) {
        const { message, mayBeDeleted } = order;
        const queues = orders?.places.of(order) ?? [];
        if (queues.length > 1) return `${message.id} is in ${queues.join(' and ')}`;
        if (queues.length === 0 && !message.isAcknowledged && !mayBeDeleted)
          return `${message.id} has left ${queue}, and is in no other queue`;
      }
      return null;
    },
  };
}
