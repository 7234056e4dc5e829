/**
 * Marks a durable session from which the rules have removed a subscription. MQTT can't report that, so its client is
 * told that it has no session, and subscribes again. Its messages and other subscriptions stay.
 *
 * The mark is a subscription to a topic that no client can name. So every release replicates it, and it ends with its session.
 */
import { plainSubscription, type Subscription } from '../operations/subscription.ts';
import type { Session } from './session.ts';

export const LOSS_MARK: Subscription = { ...plainSubscription('$\u0000lost', 0), retainHandling: 'keepBack' };

export const hasLossMark = ({
  subscriptions,
}: Readonly<{ subscriptions: { has?: (filter: string) => boolean } }>): boolean =>
  subscriptions.has?.(LOSS_MARK.filter) === true;

/** A client that has no session forgets its QoS 2 handshakes. A message could then be lost, or arrive twice. */
export const hasQos2InFlight = ({ qos2, queue }: Session): boolean =>
  qos2.size > 0 || (queue.from(0)?.number ?? Infinity) < qos2.assignedThrough;
