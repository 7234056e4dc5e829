/**
 * Checks that every redelivery to an AMQP client is marked. A delivery from the previous server can arrive late at another
 * client. So the unmarked one must be the only one, and the first for its own client. Source: docs/clients/amqp.md.
 */
import type { JmsCopy } from '../jms/jms-log.ts';
import type { Checker } from './checker.ts';

export function jmsRedeliveriesMarked(): Checker {
  const seen = new Map<JmsCopy, Readonly<{ clientId: string; isMarked: boolean }>[]>();
  return {
    guarantee: 'every redelivery to an AMQP client is marked',
    onJmsDelivery: ({ clientId, copy, isMarked }) => {
      const earlier = seen.get(copy) ?? [];
      seen.set(copy, [...earlier, { clientId, isMarked }]);
      const first = isMarked ? undefined : earlier.find((one) => !one.isMarked || one.clientId === clientId);
      return first === undefined
        ? null
        : `${clientId} got ${copy.text} unmarked, but ${first.clientId} has seen it`;
    },
  };
}
