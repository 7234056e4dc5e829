/**
 * Checks that later subscribers get the last acknowledged retained message of each topic, or a newer one. Source:
 * MQTT-3.3.1-6.
 */
import type { SentMessage } from '../clients/traffic.ts';
import type { Checker, CheckerView } from './checker.ts';

/** The name of the client that subscribes at the end of the run. */
export const LATE = 'late';
/** The name prefix of clients that subscribe during the run and stay. */
export const LATECOMER = 'latecomer';

export function retainedLast({ traffic }: CheckerView): Checker {
  return {
    guarantee: 'the last retained message is kept',
    onEnd: () => {
      const late = traffic.consumers.filter(({ name }) => name === LATE || name.startsWith(LATECOMER));
      /**
       * For each topic, that message and later ones. A repeat may have been refused although the original was
       * accepted.
       */
      const expected = new Map<string, SentMessage[]>();
      for (const message of traffic.messages.values())
        if (message.isRetained && message.isAcknowledged) expected.set(message.topic, [message]);
        else if (message.isRetained && message.isSentAgain) expected.get(message.topic)?.push(message);
      for (const [topic, messages] of expected)
        for (const { name, received } of late)
          if (!messages.some(({ id }) => received.has(id)))
            return `${messages[0]?.id ?? ''} is the retained message of ${topic}, but did not reach ${name}`;
      return null;
    },
  };
}
