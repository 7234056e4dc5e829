/** Finds the further names under which rules protect a destination, whatever protocol a client uses. */
import {
  swapSeparators,
  mqttTopicOf,
  QUEUES,
  virtualTopicOf as byDefault,
  type VirtualTopics,
} from '../../base/index.ts';
import { sourceQueueOf, type Broker, type DeclaredQueue } from '../../core/broker/index.ts';

type Collecting = Pick<DeclaredQueue, 'name' | 'settings'>;
type Queues = Pick<Broker['queues'], 'deadLetterQueues' | 'topicsVersion'> &
  Readonly<{ get: (name: string) => Collecting | null; all: () => readonly Collecting[] }>;

export type QueueTopics = Readonly<{
  /** Returns the broker's current queues. Absent if there are none. */
  queues?: () => Queues;
  virtualTopicOf?: VirtualTopics;
}>;

/**
 * Returns the topics whose messages are in this queue, if it is that of a virtual topic or has the dead letters of one.
 * `topicPrefix`: that of the client's listener, which a new queue would get.
 */
export function virtualTopicsOf(
  address: string,
  { queues, virtualTopicOf = byDefault }: QueueTopics,
  topicPrefix: string,
): readonly string[] {
  if (!address.startsWith(QUEUES)) return [];
  const name = sourceQueueOf(address.slice(QUEUES.length));
  const written = virtualTopicOf(name);
  const topic = written === undefined ? null : mqttTopicOf(written, 'activemq');
  if (topic === null) return [];
  const filters = queues?.().get(name)?.settings.filters ?? [];
  return filters.some((one) => one.endsWith(topic)) ? filters : [topicPrefix + topic, ...filters];
}

/** Returns the filters whose messages reach the queue at this address, directly or as dead letters. */
export function collectedTopicsOf(address: string, { queues }: QueueTopics): readonly string[] {
  if (queues === undefined || !address.startsWith(QUEUES)) return [];
  const name = address.slice(QUEUES.length);
  const own = [...new Set([name, sourceQueueOf(name)])].flatMap(
    (one) => queues().get(one)?.settings.filters ?? [],
  );
  return queues().deadLetterQueues.isShared(name)
    ? [...own, ...(sharedTopicsOf(queues()).get(name) ?? [])]
    : own;
}

/** By the list of all queues, which each change replaces. */
const sharedTopics = new WeakMap<object, ReadonlyMap<string, ReadonlySet<string>>>();

/** Returns the filters of the queues that send to each dead-letter queue. */
function sharedTopicsOf(queues: Queues): ReadonlyMap<string, ReadonlySet<string>> {
  const known = sharedTopics.get(queues.all());
  if (known !== undefined) return known;
  const found = new Map<string, Set<string>>();
  for (const { name, settings } of queues.all()) {
    if (settings.filters.length === 0) continue;
    const target = queues.deadLetterQueues.targetOf(name).name;
    for (const filter of settings.filters)
      found.set(target, (found.get(target) ?? new Set<string>()).add(filter));
  }
  sharedTopics.set(queues.all(), found);
  return found;
}

/**
 * Returns a topic or filter as clients write it whose separator is the dot, if they write it with a slash. Their
 * `secret/a` is the topic `secret.a`, and people expect a rule that denies `secret/#` to cover it. `prefixes`: those of
 * the listeners of such clients.
 */
export function slashSpellingsOf(filter: string, prefixes: readonly string[]): readonly string[] {
  if (filter.startsWith('$')) return [];
  return prefixes.flatMap((prefix) => {
    if (!filter.startsWith(prefix)) return [];
    const name = filter.slice(prefix.length);
    // Their * matches any name without a dot.
    if (name === '+') return [`${prefix}+/+/#`];
    const [literal = ''] = name.split(/(?:^|\/)[+#]/, 1);
    if (!literal.includes('.')) return [];
    const written = prefix + swapSeparators(literal);
    return literal === name ? [written] : [written, `${written}.*/#`];
  });
}
