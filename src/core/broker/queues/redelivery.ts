/**
 * Redelivery after a consumer of a queue or shared subscription has disconnected or died: its unacked messages are
 * requeued at once, without waiting for its session to end. The messages of a session's own queue are sent again when
 * its client returns: see core/mqtt/inflight-window.ts. Source: MQTT 5.0 §4.8.2.
 */
import type { DispatchQueue } from './dispatch-queue.ts';
import type { RequeuedDelivery, UnackedDelivery } from './unacked-deliveries.ts';

/** Makes the messages available again. Those that were sent are marked as redeliveries. */
export function requeueForRedelivery(deliveries: readonly RequeuedDelivery[]): void {
  for (const source of new Set(deliveries.map(({ unacked }) => unacked.source))) {
    const stillUnacked = deliveries.filter(
      ({ unacked }) => unacked.source === source && source.unackedOf(unacked.number) === unacked,
    );
    source.requeue(
      stillUnacked.map(({ unacked, wasSent }) => ({
        number: unacked.number,
        isRedelivery: wasSent || unacked.isRedelivery,
      })),
    );
  }
  for (const { unacked } of deliveries) unacked.stage = 'done';
}

/**
 * Returns the oldest message that a lost consumer was sent from this queue, if there is one. Only that message counts
 * as a possible poison message.
 */
export function suspectedPoisonMessage(
  deliveries: readonly RequeuedDelivery[],
  source: DispatchQueue<UnackedDelivery> | undefined,
): readonly UnackedDelivery[] {
  const sent = deliveries.filter(({ unacked, wasSent }) => wasSent && unacked.source === source);
  const oldest = Math.min(...sent.map(({ unacked }) => unacked.number));
  return sent.flatMap(({ unacked }) => (unacked.number === oldest ? [unacked] : []));
}
