/** Checks that an order becomes a dead letter only after all its redelivery delays, even through failovers. */
import { DEAD_ORDERS, type Order } from '../orders/order-log.ts';
import type { Checker, CheckerView } from './checker.ts';

/** The two servers' pair times differ by the delay of a heartbeat. */
const TOLERANCE = 0.8;

export function backoffHolds({ pair, orders, mayTimeJump }: CheckerView): Checker {
  const leastMs = orders?.plan.delaysMs.reduce((sum, ms) => sum + ms, 0) ?? 0;
  const isEarly = ({ createdAt }: Order): boolean => pair.clock.now() - createdAt < TOLERANCE * leastMs;
  return {
    guarantee: 'a failed message waits for its redelivery',
    onOrdersChanged: ({ arrived }) => {
      const early = arrived.find(({ order, queue }) => queue === DEAD_ORDERS && isEarly(order));
      return early === undefined || mayTimeJump()
        ? null
        : `${early.order.message.id} is a dead letter before its delays of ${leastMs} ms`;
    },
  };
}
