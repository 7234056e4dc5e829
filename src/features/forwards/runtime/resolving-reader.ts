/** Shows a forward's own queue to its links, with each reference replaced by its message. It ends before a damaged one. */
import { readMessage, type QueuedMessage, type ForwardQueue } from '../../../core/broker/index.ts';
import type { ForwardReader } from './forward-link.ts';

/** `resolve`: returns null for a reference to leave out. */
export function resolvingReader(
  own: ForwardQueue,
  resolve: (queued: QueuedMessage) => QueuedMessage | null,
  arrivals: () => number,
): ForwardReader {
  const { messages: queue, clientId, qos2 } = own;
  const from = (number: number): QueuedMessage | null => {
    for (let queued = queue.from(number); queued !== null; queued = queue.from(queued.number + 1)) {
      if (!queue.mayDeliver(queued)) break;
      const resolved = resolve(queued);
      if (resolved !== null) return resolved;
    }
    return null;
  };
  return {
    clientId,
    qos2,
    get unsentFrom() {
      return own.unsentFrom;
    },
    set unsentFrom(number) {
      own.unsentFrom = number;
    },
    arrivals,
    isDurable: true,
    groupDeliveries: null,
    queue: {
      from,
      get: (number) => {
        const queued = queue.get(number);
        return queued && readMessage(queued) && resolve(queued);
      },
      *since(number) {
        for (let queued = from(number); queued !== null; queued = from(queued.number + 1)) yield queued;
      },
      get next() {
        return queue.next;
      },
      get length() {
        return queue.length;
      },
      get damagedFrom() {
        return queue.damagedFrom;
      },
      mayDeliver: (queued) => queue.mayDeliver(queued),
      skip: (count) => queue.skip(count),
    },
  };
}
