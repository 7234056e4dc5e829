/** Lists the queues that clients share, sends dead letters back to them, and removes queues that no profile names. */
import * as z from 'zod';
import { listOf, report, time } from '../../admin/index.ts';
import { deadLettersOf, type QueueSight } from '../../core/broker/index.ts';
import { serves } from '../../core/pair/index.ts';
import { returnLetters } from '../../runtime/queues/index.ts';
import { inTime, unconfirmed } from '../commits.ts';
import { queueOrderFaults } from '../faults.ts';
import type { ServerParts } from '../parts.ts';
import { deadLetter, LETTERS_MAX, lettersOf } from './dead-letters.ts';
import { done, order, refused } from './order.ts';
import { fillSchema, queueFacts, queueFactsIn, type QueueParts } from './queue-facts.ts';

/** Maximum number of readers in one answer. */
const READERS_MAX = 100;

export const declaredQueue = z.object({
  name: z.string(),
  state: z
    .enum(['ready', 'waits', 'leftOver'])
    .describe(
      'waits: not declared yet, so it gets no messages; see `whyNot`. leftOver: it is no longer in any profile.',
    ),
  messages: z.number(),
  bytes: z.number(),
  fill: fillSchema,
  oldestAt: time.nullable().describe('When the oldest message arrived.'),
  readers: z.number().describe('Number of connected clients that read the queue.'),
  deadLetters: z.number(),
  ...queueFacts,
});

const details = z.object({
  from: listOf(z.string()).describe('Filters of the topics whose messages also go to the queue.'),
  messagesMax: z.number(),
  sizeMax: z.number(),
  whenFull: z.string(),
  failuresMax: z.number(),
  readers: listOf(z.object({ clientId: z.string(), isConnected: z.boolean() })).describe(
    `The first ${READERS_MAX} clients that have subscribed to the queue.`,
  ),
  deadLetters: listOf(deadLetter).describe(`The oldest ${LETTERS_MAX}.`),
});

export const declaredQueuesPage = order({
  role: 'look',
  meaning: 'Lists the queues that clients share.',
  query: { name: 'name of a queue: adds its `details`' },
  answers: z.object({
    isServing: z.boolean(),
    whyNot: z
      .string()
      .nullable()
      .describe('Why queues of the profile are not declared yet; null if they are.'),
    queues: listOf(declaredQueue),
    details: details.nullable().optional(),
  }),
  act: (server, _, { query }) => {
    const common = {
      isServing: serves(server.pair.state),
      whyNot: server.declarations.whyNot,
      queues: queuesOf(server),
    };
    const name = query.get('name');
    return name === null ? common : { ...common, details: detailsOf(server, name) };
  },
});

type Row = z.infer<typeof declaredQueue>;

export function queuesOf(server: QueueParts): Row[] {
  const declared = server.broker.queues.all().filter((queue) => isShared(queue));
  const names = new Set([...Object.keys(server.profile.queues), ...declared.map(({ name }) => name)]);
  const factsOf = queueFactsIn(server);
  return [...names].sort().map((name) => ({ ...rowOf(server, name), ...factsOf(name) }));
}

/** Returns false for the queues of forwards, and for dead letters, which belong to another queue. */
const isShared = ({ name, terms }: QueueSight): boolean =>
  terms.readers === 'clients' && !name.startsWith(deadLettersOf(''));

function rowOf({ broker, profile }: QueueParts, name: string): Omit<Row, 'fill'> {
  const queue = broker.queues.get(name)?.queue;
  const isInProfile = Object.hasOwn(profile.queues, name);
  return {
    name,
    state: queue === undefined ? 'waits' : isInProfile ? 'ready' : 'leftOver',
    messages: queue?.length ?? 0,
    bytes: queue?.bytes ?? 0,
    oldestAt: queue?.from(0)?.message.arrivedAt ?? null,
    readers: broker.queues.readersOf(name).filter(({ isAttached }) => isAttached).length,
    deadLetters: broker.queues.get(deadLettersOf(name))?.queue.length ?? 0,
  };
}

function detailsOf({ broker }: QueueParts, name: string): z.infer<typeof details> | null {
  const found = broker.queues.get(name);
  if (found === null) return null;
  const { filters, bounds, failuresMax } = found.terms;
  return {
    from: filters,
    messagesMax: bounds.messages,
    sizeMax: bounds.bytes,
    whenFull: bounds.whenFull,
    failuresMax,
    readers: broker.queues
      .readersOf(name)
      .slice(0, READERS_MAX)
      .map(({ clientId, isAttached }) => ({ clientId, isConnected: isAttached })),
    deadLetters: lettersOf(broker, name),
  };
}

const answers = report({
  messages: z.number().describe('Number of messages that were returned or removed.'),
  isFull: z.boolean().describe('True if some dead letters were not returned, because the queue is full.'),
});
type Answer = Promise<z.infer<typeof answers>>;

export const declaredQueueOrder = order({
  role: 'decide',
  meaning:
    'Sends dead letters back to their queue (`return`), or removes a queue that is no longer in any profile, with its dead letters (`end`).',
  takes: z.strictObject({ type: z.enum(['return', 'end']), name: z.string() }),
  wanted: 'a command for queues',
  answers,
  needsActive: () => true,
  event: ({ type, name }) => ({ order: 'queue', why: `${type} ${name}` }),
  act: (server, { type, name }) => {
    const queue = server.broker.queues.get(name);
    if (queue === null || !isShared(queue))
      return refused('LS_QUEUE_UNKNOWN', queueOrderFaults.LS_QUEUE_UNKNOWN(JSON.stringify(name)));
    return type === 'return' ? returned(server, name) : ended(server, queue);
  },
});

async function returned({ broker, replication, clock }: ServerParts, name: string): Answer {
  // Messages that fail again in the meantime remain dead letters.
  const through = broker.queues.get(deadLettersOf(name))?.queue.next ?? 0;
  const parts = {
    broker,
    propose: replication.pipeline.propose.bind(replication.pipeline),
  };
  for (let messages = 0; ;) {
    const piece = await inTime(clock, returnLetters(parts, name, through));
    if (piece === 'unconfirmed') return unconfirmed();
    messages += piece.count;
    if (piece.next !== 'more') return done({ messages, isFull: piece.next === 'full' });
  }
}

async function ended(
  { broker, profile, replication, drops, dropWatch, clock }: ServerParts,
  { name, queue }: QueueSight,
): Answer {
  if (Object.hasOwn(profile.queues, name))
    return refused('LS_QUEUE_IN_PROFILE', queueOrderFaults.LS_QUEUE_IN_PROFILE(JSON.stringify(name)));
  const letters = deadLettersOf(name);
  const messages = queue.length + (broker.queues.get(letters)?.queue.length ?? 0);
  dropWatch.flush(name);
  const work = new Promise<void>((resolve) => {
    replication.pipeline.propose({ type: 'endQueue', name: letters }, null);
    replication.pipeline.propose({ type: 'endQueue', name }, () => resolve());
  });
  if ((await inTime(clock, work)) === 'unconfirmed') return unconfirmed();
  for (const ended of [name, letters]) drops.forget(ended);
  return done({ messages, isFull: false });
}
