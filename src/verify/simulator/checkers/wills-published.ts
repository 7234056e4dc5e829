/**
 * Checks that the will of a client that died reaches each durable consumer that had subscribed before. If a
 * delayed CONNECT of the same client arrived last, its will counts instead. The will must not be published if the
 * client sent a DISCONNECT while there were no faults. Source: MQTT-3.1.2-8, MQTT-3.14.4-3.
 */
import type { Checker, CheckerView } from './checker.ts';

export function willsPublished({ traffic, willClients }: CheckerView): Checker {
  return {
    guarantee: 'the will of a client that died is published, and no other',
    onEnd: () => {
      for (const { name, isDurable, subscribedAt, received } of traffic.consumers) {
        if (!isDurable || subscribedAt === null) continue;
        for (const { message, endedAt, end, unackedWills } of willClients.flatMap(({ wills }) => wills)) {
          const wasReceived = received.has(message.id);
          const isReplaced = unackedWills.some((id) => received.has(id));
          if (end === 'died' && subscribedAt < endedAt && !wasReceived && !isReplaced)
            return `${message.publisher} died at ${endedAt.toFixed(1)}, but its will ${message.id} never reached ${name}`;
          if (end === 'farewell' && wasReceived)
            return `${message.publisher} sent a DISCONNECT, but its will ${message.id} reached ${name}`;
        }
      }
      return null;
    },
  };
}
