/**
 * The session of a forward's queue, with QoS 1 for all messages. Some may have been queued with QoS 2, before the
 * forward was changed because the other broker does not support it.
 */
import type { QueuedMessage } from '../../../../core/broker/index.ts';
import type { WindowSession } from '../../../../core/mqtt/index.ts';
import type { ForwardReader } from '../forward-link.ts';

export function qos1Session({ queue, unsentFrom }: ForwardReader): WindowSession {
  const withQos1 = (queued: QueuedMessage | null): QueuedMessage | null => {
    if (queued === null || queued.qos === 1) return queued;
    const { number, message, isRetained, ids } = queued;
    return { number, message, isRetained, ids, qos: 1 };
  };
  return {
    isDurable: true,
    qos2: { assignedThrough: 0, releasing: [] },
    groupDeliveries: null,
    unsentFrom,
    queue: {
      from: (number) => withQos1(queue.from(number)),
      get: (number) => withQos1(queue.get(number)),
      get next() {
        return queue.next;
      },
      get damagedFrom() {
        return queue.damagedFrom;
      },
      mayDeliver: (queued) => queue.mayDeliver(queued),
      skip: (count) => queue.skip(count),
    },
  };
}
