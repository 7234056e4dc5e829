/**
 * Checks prompt delivery: the server sends a committed message to every connected consumer without waiting for
 * another event. Traffic hides a message that waits, because the server delivers what is ready whenever a client
 * sends something. So this message is published while all other clients are silent.
 */
import type { Checker, CheckerView } from './checker.ts';

export function leavesAtOnce({ traffic }: CheckerView): Checker {
  return {
    guarantee: 'a committed message is sent without waiting for another event',
    onQuietPublish: (message) => {
      const { id, isAcknowledged, sentAt } = message;
      if (!isAcknowledged || sentAt === null) return null;
      // A consumer can lose its connection even now.
      const listening = traffic.consumers.filter(({ listensSince }) => (listensSince ?? Infinity) < sentAt);
      const waiting = listening.find(({ received }) => !received.has(id));
      return waiting === undefined ? null : `${id} is committed, but was not sent to ${waiting.name}`;
    },
  };
}
