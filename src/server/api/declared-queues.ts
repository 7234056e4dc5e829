/** Lists the queues that clients share, sends dead letters back to them, and removes queues that no profile names. */
import * as z from 'zod';
import { listOf, resultSchema, timestamp } from '../../admin/index.ts';
import { deadLetterQueueOf, type DeclaredQueueView } from '../../core/broker/index.ts';
import { serves } from '../../core/pair/index.ts';
import { requeueDeadLetters } from '../../runtime/queues/index.ts';
import { withCommitTimeout, unconfirmedResult } from '../commit-timeout.ts';
import { queueApiErrors } from '../errors.ts';
import type { ServerContext } from '../context.ts';
import { deadLetterSchema, DEAD_LETTERS_SHOWN_MAX, listDeadLetters } from './dead-letters.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';
import { fillSchema, queueFacts, queueFactsIn, type QueueReportDeps } from './queue-facts.ts';

/** Maximum number of readers in one answer. */
const READERS_MAX = 100;

export const declaredQueueSchema = z.object({
  name: z.string(),
  state: z
    .enum(['ready', 'waits', 'leftOver'])
    .describe(
      'waits: not declared yet, so it gets no messages; see `whyNot`. leftOver: it is no longer in any profile.',
    ),
  origin: z
    .enum(['profile', 'operator'])
    .optional()
    .describe('operator: made with `create`, so `set` and `delete` work on it. Absent in older releases.'),
  messages: z.number(),
  bytes: z.number(),
  fill: fillSchema,
  oldestAt: timestamp.nullable().describe('When the oldest message arrived.'),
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
  deadLetters: listOf(deadLetterSchema).describe(`The oldest ${DEAD_LETTERS_SHOWN_MAX}.`),
});

export const declaredQueuesEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the queues that clients share.',
  query: { name: 'name of a queue: adds its `details`' },
  responseSchema: z.object({
    isServing: z.boolean(),
    whyNot: z
      .string()
      .nullable()
      .describe('Why queues of the profile are not declared yet; null if they are.'),
    isFormatRaised: z
      .boolean()
      .optional()
      .describe('False: `create`, `set` and `purge` need `raiseFormat`. Absent in older releases, which have none of them.'),
    queues: listOf(declaredQueueSchema),
    details: details.nullable().optional(),
  }),
  handle: (server, _, { query }) => {
    const common = {
      isServing: serves(server.pair.state),
      whyNot: server.declarations.whyNot,
      queues: queueReportsOf(server),
    };
    const name = query.get('name');
    return name === null ? common : { ...common, details: detailsOf(server, name) };
  },
});

type Row = z.infer<typeof declaredQueueSchema>;

export function queueReportsOf(server: QueueReportDeps): Row[] {
  const declared = server.broker.queues.all().filter((queue) => isShared(queue));
  const names = new Set([...Object.keys(server.profile.queues), ...declared.map(({ name }) => name)]);
  const factsOf = queueFactsIn(server);
  return [...names].sort().map((name) => ({ ...rowOf(server, name), ...factsOf(name) }));
}

/** Returns false for the queues of forwards, and for dead letters, which belong to another queue. */
const isShared = ({ name, settings }: DeclaredQueueView): boolean =>
  settings.readers === 'clients' && !name.startsWith(deadLetterQueueOf(''));

function rowOf({ broker, profile }: QueueReportDeps, name: string): Omit<Row, 'fill'> {
  const queue = broker.queues.get(name)?.queue;
  const isInProfile = Object.hasOwn(profile.queues, name);
  return {
    name,
    state: queue === undefined ? 'waits' : isInProfile ? 'ready' : 'leftOver',
    messages: queue?.length ?? 0,
    bytes: queue?.bytes ?? 0,
    oldestAt: queue?.from(0)?.message.arrivedAt ?? null,
    readers: broker.queues.readersOf(name).filter(({ isAttached }) => isAttached).length,
    deadLetters: broker.queues.get(deadLetterQueueOf(name))?.queue.length ?? 0,
  };
}

function detailsOf({ broker }: QueueReportDeps, name: string): z.infer<typeof details> | null {
  const found = broker.queues.get(name);
  if (found === null) return null;
  const { filters, bounds, failuresMax } = found.settings;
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
    deadLetters: listDeadLetters(broker, name),
  };
}

const responseSchema = resultSchema({
  messages: z.number().describe('Number of messages that were returned or removed.'),
  isFull: z.boolean().describe('True if some dead letters were not returned, because the queue is full.'),
});
type Result = Promise<z.infer<typeof responseSchema>>;

export const queueCommandEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Sends dead letters back to their queue (`return`), or removes a queue that is no longer in any profile, with its dead letters (`end`).',
  requestSchema: z.strictObject({ type: z.enum(['return', 'end']), name: z.string() }),
  expectedBody: 'a command for queues',
  responseSchema,
  needsActive: () => true,
  event: ({ type, name }) => ({ order: 'queue', why: `${type} ${name}` }),
  handle: (server, { type, name }) => {
    const queue = server.broker.queues.get(name);
    if (queue === null || !isShared(queue))
      return refusedResult('LS_QUEUE_UNKNOWN', queueApiErrors.LS_QUEUE_UNKNOWN(JSON.stringify(name)));
    return type === 'return' ? requeueAll(server, name) : deleteQueue(server, queue);
  },
});

async function requeueAll({ broker, replication, clock }: ServerContext, name: string): Result {
  // Messages that fail again in the meantime remain dead letters.
  const through = broker.queues.get(deadLetterQueueOf(name))?.queue.next ?? 0;
  const deps = {
    broker,
    propose: replication.pipeline.propose.bind(replication.pipeline),
  };
  for (let messages = 0; ;) {
    const batch = await withCommitTimeout(clock, requeueDeadLetters(deps, name, through));
    if (batch === 'unconfirmed') return unconfirmedResult();
    messages += batch.count;
    if (batch.next !== 'more') return doneResult({ messages, isFull: batch.next === 'full' });
  }
}

async function deleteQueue(
  { broker, profile, replication, drops, dropMonitor, clock }: ServerContext,
  { name, queue }: DeclaredQueueView,
): Result {
  if (Object.hasOwn(profile.queues, name))
    return refusedResult('LS_QUEUE_IN_PROFILE', queueApiErrors.LS_QUEUE_IN_PROFILE(JSON.stringify(name), 'delete'));
  const letters = deadLetterQueueOf(name);
  const messages = queue.length + (broker.queues.get(letters)?.queue.length ?? 0);
  dropMonitor.flush(name);
  const work = new Promise<void>((resolve) => {
    replication.pipeline.propose({ type: 'endQueue', name: letters }, null);
    replication.pipeline.propose({ type: 'endQueue', name }, () => resolve());
  });
  if ((await withCommitTimeout(clock, work)) === 'unconfirmed') return unconfirmedResult();
  for (const queueName of [name, letters]) drops.forget(queueName);
  return doneResult({ messages, isFull: false });
}
