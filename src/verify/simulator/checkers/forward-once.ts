/**
 * Checks that a database and an MQTT broker with QoS 2 get each message once. Source:
 * docs/features/forwards.md.
 */
import type { Checker, CheckerView } from './checker.ts';

export function forwardOnce({ forwards }: Pick<CheckerView, 'forwards'>): Checker {
  return {
    guarantee: 'a database and a broker with QoS 2 get each message once',
    onEnd: () => {
      for (const forward of forwards.filter(({ plan }) => plan.isExact))
        for (const { id, qos, isSentAgain } of forward.messages()) {
          const count = forward.destination.stored.get(id) ?? 0;
          // To the pair, a repeat with QoS 1 is another message.
          if (count > 1 && !(qos === 1 && isSentAgain) && !forward.destination.mayRepeat.has(id))
            return `${forward.name} has delivered ${id} ${count} times`;
        }
      return null;
    },
  };
}
