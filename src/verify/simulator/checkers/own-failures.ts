/**
 * Checks that each dead letter has failed `failuresMax` times. A failure is one that a worker has reported, or a lost or
 * silent connection on which the order may have been the oldest unsettled message. Each connection explains only one.
 * Source: docs/reference/queues.md.
 */
import { DEAD_ORDERS, type Order, type WorkerConnection } from '../orders/order-log.ts';
import type { Checker, CheckerView } from './checker.ts';

export function ownFailures({ orders }: Pick<CheckerView, 'orders'>): Checker {
  /** The failures that each order needs for all the times that it has become a dead letter. */
  const needed = new Map<Order, number>();
  return {
    guarantee: 'no message becomes a dead letter without its own failures',
    onOrdersChanged: ({ arrived }) => {
      for (const { order, queue } of arrived) {
        if (orders === null || queue !== DEAD_ORDERS) continue;
        const count = (needed.get(order) ?? 0) + orders.plan.failuresMax;
        needed.set(order, count);
        const lost = orders.log.connections.filter(({ lostAt }) => lostAt() !== null);
        const own = lost.filter((connection) => mayBeOldest(order, connection)).length;
        if (order.failures + own < count)
          return `${order.message.id} is a dead letter after ${order.failures} failures and ${own} lost connections, but that takes ${count}`;
        const unreported = [...needed].reduce(
          (sum, [{ failures }, all]) => sum + Math.max(0, all - failures),
          0,
        );
        if (unreported > lost.length)
          return `the dead letters have ${unreported} failures that no worker has reported, but only ${lost.length} connections were lost`;
      }
      return null;
    },
  };
}

/** The server may not have got the worker's last outcomes, nor the worker the server's last messages. */
function mayBeOldest(order: Order, { deliveries, lostAt }: WorkerConnection): boolean {
  const first = deliveries.find((delivery) => delivery.order === order || !delivery.isSettled);
  return first === undefined ? order.createdAt <= (lostAt() ?? 0) : first.order === order;
}
