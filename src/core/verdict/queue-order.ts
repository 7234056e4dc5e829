/** Sorts and filters lists of queues, in the same way for the API, the terminal and the web console. */
import { deadLetterQueueOf, matchesPattern, sourceQueueOf } from '../../base/index.ts';
import type { QueueReport } from '../../reports/index.ts';
import { queueRank } from './queue-problems.ts';

/** The queue with the highest value comes first. */
const SORT_VALUES = {
  name: () => 0,
  worst: queueRank,
  messages: ({ messages }) => messages,
  ready: ({ ready, messages }) => ready ?? messages,
  unacknowledged: ({ unacknowledged = 0 }) => unacknowledged,
  delayed: ({ delayed = 0 }) => delayed,
  dead: ({ deadLetters }) => deadLetters,
  age: ({ oldestAt }, now) => (oldestAt === null ? -1 : now - oldestAt),
  consumers: ({ consumers, readers }) => consumers ?? readers,
  in: ({ rates }) => rates?.received ?? 0,
  acknowledged: ({ rates }) => rates?.acknowledged ?? 0,
  redelivered: ({ rates }) => rates?.redelivered ?? 0,
} as const satisfies Record<string, (queue: QueueReport, now: number) => number>;

export type QueueSort = keyof typeof SORT_VALUES;
export const QUEUE_SORTS = Object.keys(SORT_VALUES) as readonly QueueSort[]; // Its own keys.

/** Queues with the same value keep their order, which is by name in the API. `now`: pair time (ms). */
export const sortQueues = <Q extends QueueReport>(queues: readonly Q[], sort: QueueSort, now: number): Q[] =>
  queues
    .map((queue) => ({ queue, value: SORT_VALUES[sort](queue, now) }))
    .sort((a, b) => b.value - a.value)
    .map(({ queue }) => queue);

/** `search`: a part of the name, or a pattern with `*` for the whole name. Ignores case. */
export function isQueueFound(name: string, search: string): boolean {
  const wanted = search.trim().toLowerCase();
  return matchesPattern(name.toLowerCase(), wanted.includes('*') ? wanted : `*${wanted}*`);
}

/** `all`: the queues with their dead letters. */
export const FAMILY_PARTS = ['all', 'deadLetters'] as const;
export type FamilyPart = (typeof FAMILY_PARTS)[number];

/** `name`: that of the queue, or of its dead letters. */
export type FamilyPlace = Readonly<{ queue: string; name: string }>;

/** Returns how many queues match a pattern, and those of them and of their dead letters that have messages. */
export function familyPlaces(
  all: readonly Pick<QueueReport, 'name' | 'messages' | 'deadLetters'>[],
  pattern: string,
  part: FamilyPart,
): Readonly<{ queues: number; places: readonly FamilyPlace[] }> {
  const family = all.filter(({ name }) => matchesPattern(name, pattern));
  const places = family
    .flatMap(({ name: queue, messages, deadLetters }) => [
      ...(messages > 0 ? [{ queue, name: queue }] : []),
      ...(deadLetters > 0 ? [{ queue, name: deadLetterQueueOf(queue) }] : []),
    ])
    .filter(({ name }) => part === 'all' || name !== sourceQueueOf(name));
  return { queues: family.length, places: [...new Map(places.map((place) => [place.name, place])).values()] };
}

/** Returns how many queues match, and the choices that search them. A server of the last release needs one for each place. */
export function familySearches(
  list: Readonly<{ queues: readonly QueueReport[]; searchesFamilies?: true | undefined }>,
  pattern: string,
  part: FamilyPart,
): Readonly<{
  queues: number;
  searches: readonly Readonly<{ name: string; queue?: string; family?: FamilyPart }>[];
}> {
  const { queues, places } = familyPlaces(list.queues, pattern, part);
  return {
    queues,
    searches: list.searchesFamilies ? [{ name: pattern, family: part }] : places,
  };
}
