/**
 * Redelivery after a consumer of a queue or shared subscription has disconnected or died: its unacked messages are
 * requeued at once, without waiting for its session to end. The messages of a session's own queue are sent again when
 * its client returns: see core/mqtt/inflight-window.ts. Source: MQTT 5.0 §4.8.2.
 */
import type { DispatchQueue } from './dispatch-queue.ts';
import type { QueuePolicy } from './queue-policy.ts';
import type { RequeuedDelivery, UnackedDelivery } from './unacked-deliveries.ts';

/** Returns how long a message waits after it has failed this often; undefined if it does not. */
export function backoffMs(
  policy: QueuePolicy,
  failures: number,
  immediate = policy.redeliveryImmediate,
): number | undefined {
  const { redeliveryDelay, redeliveryMultiplier, redeliveryDelayMax } = policy;
  const waits = failures - immediate;
  if (waits <= 0 || redeliveryDelay === 0) return undefined;
  return Math.round(Math.min(redeliveryDelay * redeliveryMultiplier ** (waits - 1), redeliveryDelayMax));
}

/**
 * Returns the unacked message that a lost consumer was sent first from this queue, if there is one. Only that message
 * counts as a possible poison message.
 */
export function suspectedPoisonMessage(
  deliveries: readonly RequeuedDelivery[],
  source: DispatchQueue<UnackedDelivery> | undefined,
): readonly UnackedDelivery[] {
  const sent = deliveries.filter(({ unacked, wasSent }) => wasSent && unacked.source === source);
  const oldest = sent.reduce((least, { unacked }) => Math.min(least, unacked.order), Infinity);
  return sent.flatMap(({ unacked }) => (unacked.order === oldest ? [unacked] : []));
}
