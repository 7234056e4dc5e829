/** Lists the topics that are in use, with their subscribers, producers and busiest senders. */
import * as z from 'zod';
import { listOf } from '../../admin/index.ts';
import {
  EXCHANGES,
  addFlows,
  addToTopN,
  isBusier,
  NO_FLOW,
  JMS_PROTOCOLS,
  topicStyleIn,
  turnsOf,
  virtualTopicsFrom,
  type SlicedWork,
} from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { writtenAddress, type Naming } from '../../core/translation/index.ts';
import { forwardQueueName } from '../../features/forwards/runtime/index.ts';
import type { ServerContext } from '../context.ts';
import { endpoint } from './admin-endpoint.ts';
import { flowSchema } from './traffic-schema.ts';

const [LISTED_MAX, NAMED_MAX] = [100, 10] as const;
/** Each device may have filters of its own. */
const COLLECTED_MAX = 5_000;

const userSchema = z.object({
  kind: z
    .enum(['client', 'subscription', 'queue', 'forward'])
    .describe('subscription: a durable one of a JMS program.'),
  name: z.string().describe('For a durable subscription, that of its queue.'),
  protocol: z.enum(JMS_PROTOCOLS).optional().describe('Of a client. Absent for MQTT.'),
  queued: z.number().optional().describe('Number of messages that wait for it. Absent for a client.'),
});
const usersSchema = z.object({
  count: z.number(),
  first: listOf(userSchema).describe(`Up to ${NAMED_MAX} of them.`),
});
const senderSchema = z.object({
  clientId: z.string(),
  protocol: z.enum(JMS_PROTOCOLS).optional().describe('As in `GET /clients`.'),
  ...flowSchema.shape,
});
const sendersSchema = z.object({
  count: z.number(),
  sum: flowSchema,
  busiest: listOf(senderSchema).describe(`Up to ${NAMED_MAX} of them.`),
});
const topicSchema = z.object({
  filter: z.string().describe('The topic or filter, as MQTT clients write it.'),
  name: z.string().describe('As JMS programs write it, if one uses it. Otherwise the same as `filter`.'),
  subscribers: usersSchema,
  producers: usersSchema.describe(
    'Only those that have named the topic in advance, as most JMS programs do.',
  ),
  senders: sendersSchema.describe(
    'The clients that have sent to exactly this topic. For a filter, use `topic` of `GET /clients`. Up to 20,000 pairs of a sender and a topic are counted, and busy ones replace quiet ones.',
  ),
});

type User = z.infer<typeof userSchema>;
type Users = { count: number; readonly first: User[] };
type Senders = Omit<z.infer<typeof sendersSchema>, 'busiest'> & { busiest: z.infer<typeof senderSchema>[] };
type Topic = z.infer<typeof topicSchema> & Readonly<Record<'subscribers' | 'producers', Users>>;
type Use = Readonly<{ filter: string; isJms: boolean; role: 'subscribers' | 'producers'; user: User }>;

export const topicsEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Lists the topics and filters that have subscribers, producers or senders, those of JMS programs first.',
  query: {
    search: 'only those with this text in their name, in upper or lower case',
    sort: '`in`: those that get the most messages per second come first',
  },
  responseSchema: z.object({
    isServing: z.boolean().describe('False: connected clients are missing.'),
    topics: listOf(topicSchema).describe(`Up to ${LISTED_MAX}.`),
    hasMore: z.boolean(),
  }),
  handle: async (server, _, { query }) => {
    const search = query.get('search')?.toLowerCase() ?? '';
    const found = await turnsOf(server.clock).run(collect(server, search, query.get('sort') === 'in'));
    return {
      isServing: serves(server.pair.state),
      topics: found.slice(0, LISTED_MAX),
      hasMore: found.length > LISTED_MAX,
    };
  },
});

const NO_SENDERS: Senders = { count: 0, sum: NO_FLOW, busiest: [] };

/** Returns one more than are listed, if there are that many. */
function* collect(server: ServerContext, search: string, isBusiestFirst: boolean): SlicedWork<Topic[]> {
  const naming: Naming = { topicNames: topicStyleIn(server.profile), plainAddress: 'queue', topicPrefix: '' };
  const [topics, ofJms] = [new Map<string, Topic>(), new Set<string>()];
  const nameOf = (filter: string, isJms: boolean): string =>
    isJms ? writtenAddress(filter, naming).name : filter;
  const isFound = (filter: string): boolean =>
    search === '' || [filter, nameOf(filter, true)].some((text) => text.toLowerCase().includes(search));
  const senders = yield* sendersByTopic(server, isFound);
  /** Returns null if the search leaves it out. */
  const topicOf = (filter: string, isJms: boolean): Topic | null => {
    const name = nameOf(filter, isJms);
    if (![name, filter].some((text) => text.toLowerCase().includes(search))) return null;
    if (isJms) ofJms.add(filter);
    const users = { subscribers: { count: 0, first: [] }, producers: { count: 0, first: [] } };
    return { filter, name, senders: senders.get(filter) ?? NO_SENDERS, ...users };
  };
  for (const { filter, isJms, role, user } of usesOf(server)) {
    yield;
    const hasSpace = topics.size < COLLECTED_MAX || senders.has(filter);
    const topic = topics.get(filter) ?? (hasSpace ? topicOf(filter, isJms) : null);
    if (topic === null) continue;
    topics.set(filter, topic);
    if ((topic[role].count += 1) <= NAMED_MAX) topic[role].first.push(user);
  }
  const rate = (topic: Topic): number => (isBusiestFirst ? topic.senders.sum.messagesPerSecond : 0);
  const rank = ({ filter }: Topic): number => (ofJms.has(filter) ? 0 : 1);
  const isBefore = (a: Topic, b: Topic): boolean =>
    (rate(b) - rate(a) || rank(a) - rank(b) || (a.name < b.name ? -1 : 1)) < 0;
  const first: Topic[] = [];
  for (const filter of new Set([...topics.keys(), ...senders.keys()])) {
    const isJms = senders.get(filter)?.busiest[0]?.protocol !== undefined;
    const topic = topics.get(filter) ?? topicOf(filter, isJms);
    if (topic !== null) addToTopN(first, topic, isBefore, LISTED_MAX + 1);
    yield;
  }
  return first;
}

function* sendersByTopic(
  { connections, amqp }: ServerContext,
  isFound: (topic: string) => boolean,
): SlicedWork<ReadonlyMap<string, Senders>> {
  const byTopic = new Map<string, Senders>();
  for (const { layer, clientId, addresses } of connections.trafficTable.clients()) {
    const used = layer === 'jms' ? amqp.clientsOf(clientId)[0]?.connection.listener.protocol : null;
    const protocol = used === null ? undefined : (JMS_PROTOCOLS.find((one) => one === used) ?? 'amqp');
    for (const sent of addresses.all()) {
      yield;
      const isTopic = !sent.address.startsWith('$queue/') && !sent.address.startsWith(EXCHANGES);
      if (!isTopic || !isFound(sent.address)) continue;
      const flow = sent.meter.read(connections.now());
      const isLeftOut = flow.messagesPerSecond < 1 && byTopic.size >= COLLECTED_MAX;
      if (isLeftOut && !byTopic.has(sent.address)) continue;
      const senders = byTopic.get(sent.address) ?? { ...NO_SENDERS, busiest: [] };
      byTopic.set(sent.address, senders);
      senders.count += 1;
      senders.sum = addFlows(senders.sum, flow);
      addToTopN(senders.busiest, { clientId, protocol, ...flow }, isBusier, NAMED_MAX);
    }
    yield;
  }
  return byTopic;
}

/** Those of JMS programs come first, so that they give a topic its name. */
function* usesOf({ amqp, broker, connections, profile }: ServerContext): Iterable<Use> {
  const virtualTopicOf = virtualTopicsFrom(profile.virtualTopics);
  for (const client of amqp.clients()) {
    const protocol = JMS_PROTOCOLS.find((one) => one === client.connection.listener.protocol);
    const user: User = { kind: 'client', name: client.containerId, protocol };
    for (const { filter, role } of client.topicUses())
      yield { filter, isJms: true, role: role === 'producer' ? 'producers' : 'subscribers', user };
  }
  const ofForwards = forwardQueueName('');
  for (const isJms of [true, false])
    for (const { name, origin, settings, queue } of broker.queues.all()) {
      if (
        isJms !== (origin === 'subscription' || virtualTopicOf(name) !== undefined) ||
        origin === 'temporary'
      )
        continue;
      const user: User = name.startsWith(ofForwards)
        ? { kind: 'forward', name: name.slice(ofForwards.length), queued: queue.length }
        : { kind: origin === 'subscription' ? origin : 'queue', name, queued: queue.length };
      for (const filter of settings.filters) yield { filter, isJms, role: 'subscribers', user };
    }
  for (const { clientId, subscriptions } of connections.sessions())
    for (const { filter } of subscriptions.values())
      if (!filter.startsWith('$queue/'))
        yield { filter, isJms: false, role: 'subscribers', user: { kind: 'client', name: clientId } };
}
