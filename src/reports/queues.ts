/** What a server reports about queues, and about the backlogs of sessions. */
import * as z from 'zod';
import { STALL_CAUSES } from '../base/index.ts';
import { listOf, serverNameSchema, timestamp, type Report } from './schema.ts';

const dropTotal = z.object({
  full: z.number().describe('The queue had reached its limit.'),
  tooLarge: z.number().describe('The message alone was larger than that limit.'),
  expired: z.number().describe('The expiry that the publisher set had passed.'),
  age: z.number().describe('The message was older than `limits.ageMax` of its forward.'),
  disk: z.number().describe('The disk of a server was nearly full.'),
  purged: z.number().describe('An operator has deleted it.'),
  rejected: z
    .number()
    .optional()
    .describe('An AMQP 0-9-1 client rejected them, and the queue has no dead-letter exchange.'),
  abandoned: z.number().optional().describe('Only in `dropAccounts`: the client did not come back in time.'),
  deleted: z
    .number()
    .optional()
    .describe('Only in `dropAccounts`: a client or an operator deleted or replaced its queue.'),
  selectors: z
    .number()
    .optional()
    .describe('Only for subscriptions: their selectors would have taken too long.'),
  at: timestamp.nullable().describe('When the last one was dropped, other than by an operator.'),
});
export type DropReport = Report<typeof dropTotal>;

export const fillSchema = z
  .number()
  .describe('How full the queue is, from 0 to 1, measured against the nearer limit.');

export const queueFacts = {
  drops: dropTotal.optional().describe('Messages dropped since the queue was created, by reason.'),
  deadLetterDrops: dropTotal.optional().describe('The same for its dead letters.'),
};

export const dropAccountSchema = z.object({
  name: z.string().describe('Its name in events and metrics.'),
  origin: z.enum(['subscription', 'temporary']),
  drops: dropTotal,
});
export type DropAccount = Report<typeof dropAccountSchema>;

export const queueCounts = z.object({
  received: z.number(),
  acknowledged: z.number(),
  redelivered: z.number(),
});
export type QueueCounts = Report<typeof queueCounts>;

const stallSchema = z.object({ cause: z.enum(STALL_CAUSES), why: z.string(), todo: z.string() });
/** `why` and `todo` are the two halves of a sentence. */
export type QueueStall = Report<typeof stallSchema>;

const stall = stallSchema
  .nullable()
  .describe('Why the messages are not moving, and what to do; null if they are, or if there are none.');

const flow = z.object({
  ready: z
    .number()
    .optional()
    .describe(
      'Messages that wait for a consumer. The fields from here to `stall` are absent on the standby.',
    ),
  unacknowledged: z.number().optional(),
  inDoubt: z.number().optional().describe('Those of them that prepared XA branches have locked.'),
  delayed: z.number().optional().describe('Messages that wait for their delivery time or for redelivery.'),
  retrying: z.number().optional().describe('Those of them that wait for redelivery.'),
  waitingSince: timestamp
    .nullable()
    .optional()
    .describe('As `oldestAt`, but a message counts only from its delivery time; null if none is due.'),
  consumers: z.number().optional().describe('`readers` without browsers.'),
  totals: queueCounts.optional().describe('Messages since this server became active.'),
  rates: queueCounts.optional().describe('The same per second, in the last 30 s.'),
  fullInMs: z
    .number()
    .nullable()
    .optional()
    .describe('Time until the queue is full; null if it is not growing.'),
  stall: stall.optional(),
});
/** How the messages of a queue are moving. Only the active server knows this. */
export type QueueFlow = {
  [Key in keyof Report<typeof flow>]-?: Exclude<Report<typeof flow>[Key], undefined>;
};

export const declaredQueueSchema = z.object({
  name: z.string(),
  state: z
    .enum(['ready', 'waits', 'leftOver'])
    .describe('waits: in the profile, and about to be declared. leftOver: it is no longer in any profile.'),
  origin: z
    .enum(['profile', 'operator', 'automatic', 'subscription', 'client'])
    .describe(
      "operator: made with `create`, so `set` and `delete` work on it. automatic: a client used it first; `set` makes it the operator's. subscription: a durable subscription of an AMQP client. client: an AMQP 0-9-1 client has declared it.",
    ),
  mayBeInOtherProfile: z
    .boolean()
    .optional()
    .describe('With leftOver: the servers have different `queues`, so the other one may still have it.'),
  isSuspended: z
    .boolean()
    .optional()
    .describe(
      'A durable subscription that keeps its messages but collects none, because the rules did not allow its topic.',
    ),
  isPaused: z.boolean().optional().describe('An operator has paused delivery.'),
  isParked: z.boolean().optional().describe('Its messages are meant to stay, so it needs no consumer.'),
  isCapped: z.boolean().optional().describe('At its limit it drops messages, so it holds up no producer.'),
  messages: z.number(),
  bytes: z.number(),
  fill: fillSchema,
  oldestAt: timestamp.nullable().describe('When the oldest message arrived.'),
  readers: z.number().describe('Number of connected clients that read the queue.'),
  deadLetters: z.number().describe('Those in `DLQ.<name>`. For a shared dead-letter queue, its messages.'),
  deadLetterQueue: z
    .string()
    .optional()
    .describe('The shared queue that gets its dead letters. Such a queue has its own name here.'),
  ...queueFacts,
  burstAt: timestamp
    .optional()
    .describe('When dead letters last came in a burst, if the queue has some and no backoff.'),
  ...flow.shape,
});
export type QueueReport = Report<typeof declaredQueueSchema>;

export const sessionFlowSchema = z.object({
  ready: z.number(),
  unacknowledged: z.number(),
  acknowledged: z.number().describe('Since the client connected.'),
  lastAcknowledgedAt: timestamp.nullable(),
  stall,
});

export const moreQueuesSchema = z.object({ count: z.number(), problems: z.number() });
export type MoreQueues = Report<typeof moreQueuesSchema>;

export const backlogSchema = z.object({
  kind: z.enum(['session', 'shared', 'subscription', 'queue', 'deadLetters', 'forward']),
  name: z.string().describe('The name of the queue or subscription, or the client ID of the session.'),
  clientId: z.string().optional().describe('The client of a durable subscription.'),
  messages: z.number(),
  bytes: z.number(),
  limit: z.enum(['disk', 'setting']).describe('Its nearest limit: its share of the disk, or a fixed one.'),
  server: serverNameSchema.describe('The server with the smaller disk.'),
  isFull: z.boolean(),
  leftMs: z.number().nullable().describe('Time until it is full; null unless it is growing.'),
});
export type BacklogReport = Report<typeof backlogSchema>;

const sessionQueue = z.object({
  client: z.string().describe('The client ID; only the start of a long one.'),
  waiting: z.number(),
  bytes: z.number(),
  awaySince: timestamp.nullable().describe('Null while it is connected.'),
});
export type SessionQueue = Report<typeof sessionQueue>;

export const sessionQueuesSchema = z.object({
  count: z.number(),
  longest: listOf(sessionQueue),
  full: sessionQueue.nullable().describe('The longest queue that is full.'),
});
export type SessionQueuesReport = Report<typeof sessionQueuesSchema>;
