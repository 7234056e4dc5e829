/** Draws the workers and the queues of the failing programs. All limits are so low that a short run reaches them. */
import type { DeclaredQueue } from '../../../core/broker/index.ts';
import { queuesFrom } from '../../../runtime/queues/index.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { AMQP_STYLES } from './amqp-worker.ts';
import { ORDERS, PARKED, POSTPONED, SHIPPING } from './order-log.ts';

export const WORKER_STYLES = [...AMQP_STYLES, 'mqtt'] as const;

/** What a test can choose instead of the seed. */
export type OrderChoices = Readonly<{
  workers: readonly (typeof WORKER_STYLES)[number][];
  failuresMax: number;
  hasBackoff: boolean;
}>;

/** `delaysMs`: the wait before each retry of an order. */
export type OrderPlan = OrderChoices &
  Readonly<{ queues: readonly DeclaredQueue[]; delaysMs: readonly number[] }>;

const DELAY_MS = { first: 500, max: 2_000 };

export function drawOrderPlan(random: SimRandom, given: Partial<OrderChoices>): OrderPlan {
  const choices = {
    workers: Array.from({ length: 1 + random.below(2) }, () => random.oneOf(WORKER_STYLES)),
    failuresMax: random.oneOf([1, 2, 3, 5]),
    hasBackoff: random.chance(0.5),
    ...given,
  };
  const { failuresMax, hasBackoff } = choices;
  const immediate = random.below(2);
  const backoff = {
    redeliveryImmediate: immediate,
    redeliveryDelay: DELAY_MS.first,
    redeliveryDelayMax: DELAY_MS.max,
    keepOrder: random.chance(0.3),
  };
  const queues = queuesFrom({
    [ORDERS]: { from: [], messagesMax: 20, failuresMax, ...(hasBackoff ? backoff : { redeliveryDelay: 0 }) },
    [PARKED]: { from: [], messagesMax: 6, whenFull: 'dropOldest' },
    [SHIPPING]: { from: [], messagesMax: 3, failuresMax: 0 },
    [POSTPONED]: { from: [], failuresMax: 0 },
  });
  const delaysMs = Array.from({ length: failuresMax - 1 }, (_, n) =>
    hasBackoff && n >= immediate ? Math.min(DELAY_MS.first * 2 ** (n - immediate), DELAY_MS.max) : 0,
  );
  return { queues, delaysMs, ...choices };
}
