/**
 * Checks that only bad messages become dead letters of a forward. No outage of the destination may cost a message that
 * it would accept. Source: features/forwards/core/forward-failure.ts.
 */
import { deadLetterQueueOf } from '../../../core/broker/index.ts';
import { idsIn } from '../clients/queue-log.ts';
import type { Checker, CheckerView } from './checker.ts';

export function forwardDeadLetters({ pair, forwards }: Pick<CheckerView, 'pair' | 'forwards'>): Checker {
  return {
    guarantee: 'a message that the destination would accept never becomes a dead letter',
    onEnd: () => {
      const { active } = pair;
      if (active === null) return null;
      for (const { name, destination } of forwards) {
        const good = idsIn(active.broker, deadLetterQueueOf(name)).find((id) => !destination.isBad(id));
        if (good !== undefined) return `${good} is a dead letter of ${name}`;
      }
      return null;
    },
  };
}
