/** When a server becomes active, warns of the stored rules, queues and selectors that may not do what was meant. */
import { foreignQueueName, shellQuote, turnsOf, type Cancel, type SlicedWork } from '../../base/index.ts';
import { ruleArguments, ruleWarning } from '../../core/access/index.ts';
import { selectorFrom } from '../../core/broker/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import { queueErrors } from './errors.ts';

/** For rules, and again for queues. */
const WARNINGS_MAX = 20;
const SELECTOR_STEPS = 100;

/** `topicNames`: as for `ruleWarning`. */
export function createNameReview(
  { broker, clock, log }: Pick<ConnectionContext, 'broker' | 'clock' | 'log'>,
  topicNames: string | null,
): BrokerPlugin {
  function* review(): SlicedWork<void> {
    const counts = { LS_ACCESS_LITERAL: 0, LS_QUEUE_LITERAL: 0 };
    const warn = (code: keyof typeof counts, what: string, why: string): void => {
      if ((counts[code] += 1) <= WARNINGS_MAX)
        log.write({ level: 'warn', code, text: queueErrors[code](what, why) });
    };
    for (const rule of broker.access.rules()) {
      const why = ruleWarning(rule, broker, topicNames);
      if (why !== null) warn('LS_ACCESS_LITERAL', ruleArguments(rule).map(shellQuote).join(' '), why);
      yield 1;
    }
    for (const { name, origin, terms } of broker.queues.all()) {
      // Operators were warned when they named their own queues.
      const foreign =
        origin === 'automatic' && !broker.queues.deadLetterQueues.has(name) ? foreignQueueName(name) : null;
      if (foreign !== null) warn('LS_QUEUE_LITERAL', name, foreign.why);
      const selector = selectorFrom(terms?.selector ?? null, 'revised');
      if (selector?.mistake) warn('LS_QUEUE_LITERAL', name, `in its selector ${selector.mistake.why}`);
      yield selector === null ? 1 : SELECTOR_STEPS;
    }
  }
  let cancel: Cancel | null = null;
  return { claimed: () => void (cancel = turnsOf(clock).start(review())), end: () => cancel?.() };
}
