/**
 * The session of a forward's queue, with QoS 1 for all messages. Some may have been queued with QoS 2, before the
 * forward was changed because the other broker does not support it.
 */
import type { Queued, Session } from '../../../core/broker/index.ts';
import type { WindowSession } from '../../../core/mqtt/index.ts';

export function loweredSession({ queue, unsentFrom }: Session): WindowSession {
  const lowered = (queued: Queued | null): Queued | null => {
    if (queued === null || queued.qos === 1) return queued;
    const { number, message, isRetained, ids } = queued;
    return { number, message, isRetained, ids, qos: 1 };
  };
  return {
    isDurable: true,
    handshakes: { assignedThrough: 0, releasing: [] },
    membership: null,
    unsentFrom,
    queue: {
      from: (number) => lowered(queue.from(number)),
      get: (number) => lowered(queue.get(number)),
      get next() {
        return queue.next;
      },
      skip: (count) => queue.skip(count),
    },
  };
}
