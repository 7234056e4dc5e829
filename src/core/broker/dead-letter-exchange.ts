/** Sends the dead letters of a queue with the setting `deadLetterExchange` to that exchange. This is part of journal format 8. */
import { routedAddress } from '../../base/index.ts';
import {
  DEAD_BECAUSE,
  DEAD_LETTER_FORMS,
  type DeadLetter,
  type FailedMessage,
} from './operations/dead-letters.ts';
import { Message, type OpId } from './operations/message.ts';
import {
  deathsAfter,
  deathsOf,
  isCycle,
  publicationOf,
  withDeaths,
  withPublication,
  type DeathReason,
} from './operations/publication.ts';
import type { QueueTerms } from './operations/queue-terms.ts';
import type { Router } from './router.ts';

function reasonOf({ why }: DeadLetter, { isExhausted }: FailedMessage): DeathReason {
  if (why === DEAD_BECAUSE.expired) return 'expired';
  if (why === DEAD_BECAUSE.tooMany) return 'maxlen';
  return isExhausted === true && !why.startsWith(DEAD_BECAUSE.rejected) ? 'delivery_limit' : 'rejected';
}

/** Full queues take it too. Returns false if it reaches no queue, so that it must go to the dead-letter queue. */
export function routeDeadLetter(
  router: Router,
  failed: FailedMessage,
  letter: DeadLetter,
  { exchange, key }: NonNullable<QueueTerms['deadLetterExchange']>,
  opId: OpId,
): boolean {
  const { content } = failed.message;
  const { queue, at } = letter;
  const from = publicationOf(content, queue);
  const to = { exchange, key: key ?? from.key };
  const deaths = deathsAfter(deathsOf(content), { ...from, queue, at, reason: reasonOf(letter, failed) });
  const marked = DEAD_LETTER_FORMS.bySetting.mark(content, letter);
  const message = new Message(opId, {
    ...marked,
    address: routedAddress(to),
    qos: 1,
    arrivedAt: at,
    properties: withDeaths(withPublication(marked.properties, to), deaths),
  });
  const reached = router.recipientsFor(message, null).queues;
  const queues = reached.filter(({ name }) => !isCycle(deaths, name));
  // Each further round of such a cycle would multiply the copies.
  if (queues.length > 1 && queues.length < reached.length && deaths.length > 1) return false;
  if (queues.length > 0) router.fanOut(message, { sessions: [], queues }, null, 'overfill');
  return queues.length > 0;
}
