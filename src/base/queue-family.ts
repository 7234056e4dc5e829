/**
 * A family of queues in a rule or a grant: `queues#HR.*`, where `*` stands for any text. It includes the dead letters of these
 * queues. This is not a valid topic filter, so no rule from before format 5 has this form. `activemq-queues#HR.>` has the
 * wildcards of ActiveMQ instead, and includes dead letters only if it matches their own name. `exchanges#HR.*` is a family of exchanges.
 */
import { matchesActiveMqPattern } from './activemq-pattern.ts';
import { isDeadLetterQueue, sourceQueueOf } from './dead-letter-queue.ts';
import { matchesPieces } from './pattern.ts';
import { EXCHANGE_FAMILY_PREFIX, FAMILY_PREFIX, isActiveMqFamily } from './topic-filter.ts';

export const QUEUES = '$queue/';

/**
 * `pieces`: the texts between its stars, or in ActiveMQ's syntax its segments. `namesDeadLetters`: a dead-letter queue is
 * compared by its own name, and not by that of its queue.
 */
export type QueueFamily = Readonly<{
  syntax: 'text' | 'activemq';
  pieces: readonly string[];
  namesDeadLetters: boolean;
}>;

/** Takes the pattern with or without its prefix. */
export function queueFamilyOf(filter: string): QueueFamily {
  if (isActiveMqFamily(filter)) {
    const pieces = filter.slice(filter.indexOf('#') + 1).split('.');
    return { syntax: 'activemq', pieces, namesDeadLetters: true };
  }
  if (filter.startsWith(EXCHANGE_FAMILY_PREFIX))
    return {
      syntax: 'text',
      pieces: filter.slice(EXCHANGE_FAMILY_PREFIX.length).split('*'),
      namesDeadLetters: true,
    };
  const pattern = filter.replace(FAMILY_PREFIX, '');
  return { syntax: 'text', pieces: pattern.split('*'), namesDeadLetters: isDeadLetterQueue(pattern) };
}

/** Dead letters go by the name of their queue, so that `D*` does not cover those of all queues. */
const comparedName = (name: string, { namesDeadLetters }: QueueFamily): string =>
  namesDeadLetters ? name : sourceQueueOf(name);

export const isInFamily = (name: string, family: QueueFamily): boolean =>
  family.syntax === 'activemq'
    ? matchesActiveMqPattern(name.split('.'), family.pieces)
    : matchesPieces(comparedName(name, family), family.pieces);

/**
 * Returns false only if a topic filter matches no queue of the family. `start`: its text between `$queue/` and its first
 * wildcard. Only rules that deny ask this, so the family is never in ActiveMQ's syntax.
 */
export function mayOverlapFamily(start: string, family: QueueFamily): boolean {
  const [first = ''] = family.pieces;
  const name = comparedName(start, family);
  // `a/#` also matches `a`.
  if (first.startsWith(name) || isInFamily(start.slice(0, -1), family)) return true;
  return family.pieces.length > 1 && name.startsWith(first);
}
