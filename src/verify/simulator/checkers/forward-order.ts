/**
 * Checks that another pair gets the messages of each priority in the order of the queue, and no more often than the queue
 * had them. Source: docs/features/queue-forwards.md.
 */
import { DEFAULT_PRIORITY } from '../../../core/broker/index.ts';
import type { Checker, CheckerView } from './checker.ts';

export function forwardOrder({ forwards }: Pick<CheckerView, 'forwards'>): Checker {
  return {
    guarantee: 'another pair gets each message once and in order',
    onEnd: () => {
      for (const { name, arrivals, destination, remoteQueue } of forwards.filter(
        ({ plan }) => plan.isOrdered,
      )) {
        /** For each priority, the place in the queue of the last message. */
        const places = new Map<number, number>();
        for (const id of destination.sequence) {
          const priority = remoteQueue?.messages.get(id)?.priority ?? DEFAULT_PRIORITY;
          const last = places.get(priority) ?? -1;
          const place = arrivals.ids.indexOf(id, last + 1);
          if (place < 0) return `${name} has delivered ${id} after ${arrivals.ids[last]}`;
          places.set(priority, place);
        }
      }
      return null;
    },
  };
}
