/** Checks that a durable consumer eventually receives every message that was acknowledged after it subscribed. */
import type { SimTraffic } from '../clients/traffic.ts';
import type { Checker, CheckerView } from './checker.ts';

export function nothingLost({ traffic }: CheckerView): Checker {
  return { guarantee: 'nothing acknowledged is lost', onEnd: () => firstUndelivered(traffic, Infinity) };
}

/** Describes the first message sent up to this time that a durable consumer is missing; null if there is none. */
export function firstUndelivered(traffic: SimTraffic, sentBy: number): string | null {
  for (const { name, isDurable, subscribedAt, received } of traffic.consumers) {
    if (!isDurable || subscribedAt === null) continue;
    for (const { id, isAcknowledged, sentAt } of traffic.messages.values())
      if (
        isAcknowledged &&
        sentAt !== null &&
        sentAt >= subscribedAt &&
        sentAt <= sentBy &&
        !received.has(id)
      )
        return `${id} was acknowledged but never reached ${name}`;
  }
  return null;
}
