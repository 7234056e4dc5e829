/** Defines the endpoints that list and control forwards, which send messages to other systems. */
import * as z from 'zod';
import { AdminError, adminErrors, listOf, resultSchema, timestamp } from '../../../admin/index.ts';
import { turnsOf } from '../../../base/index.ts';
import { deadLetterQueueOf } from '../../../core/broker/index.ts';
import type { MessageTally } from '../../../runtime/queues/index.ts';
import { withTally } from '../../../server/api/message-audit.ts';
import { seesPreviews } from '../../../server/api/visibility.ts';
import { addressOrigin } from '../core/index.ts';
import { serves } from '../../../core/pair/index.ts';
import type { ForwardReport } from '../../../core/verdict/index.ts';
import { deadLetterOwnerOf, forwardQueueName, withOtherProfile } from '../runtime/index.ts';
import { withCommitTimeout, unconfirmedResult } from '../../../server/commit-timeout.ts';
import { forwardApiErrors } from '../../../server/errors.ts';
import type { ServerContext } from '../../../server/context.ts';
import {
  deadLetterSchema,
  DEAD_LETTERS_SHOWN_MAX,
  listDeadLetters,
} from '../../../server/api/dead-letters.ts';
import { discardDeadLetters, inTurn, returnDeadLetters } from '../../../server/api/dead-letter-commands.ts';
import {
  heldShape,
  messageNumbersSchema,
  missingNumbersSchema,
  numbersText,
} from '../../../server/api/queue-command-schema.ts';
import { doneResult, endpoint, refusedResult } from '../../../server/api/admin-endpoint.ts';
import {
  fillSchema,
  queueFacts,
  queueFactsIn,
  type QueueReportDeps,
} from '../../../server/api/queue-facts.ts';
import { tryForwardOfFile } from './try-forward.ts';

/** A queue that takes longer than this to fill is treated as never filling. */
const TIME_TO_FULL_MS_MAX = 365 * 86_400_000;

export const forwardSchema = z.object({
  name: z.string(),
  state: z
    .enum(['runs', 'waits', 'stopped', 'paused', 'leftOver', 'stands by'])
    .describe(
      'runs: messages are leaving, or none are queued. waits: it is not connected or no message leaves, and it retries. stopped: it retries too, but an operator has to fix the cause. leftOver: it is no longer in any profile. stands by: the other server forwards.',
    ),
  since: timestamp,
  to: z.string().nullable().describe('The address in use, without user, path and password.'),
  isConnected: z.boolean().optional(),
  isCollecting: z
    .boolean()
    .optional()
    .describe('False: its queue is not declared yet, so it gets no messages.'),
  why: z.string(),
  todo: z.string(),
  waiting: z.number().describe('Number of queued messages.'),
  waitingBytes: z.number(),
  oldestAt: timestamp.nullable().describe('When the oldest queued message arrived.'),
  rate: z.number().describe('Messages per second in the last minute.'),
  sent: z.number().describe('Messages sent since this server became active.'),
  dropped: z.number().describe('Messages dropped since then, for any reason.'),
  aside: z.number().describe('Messages that the other system has refused, and that were set aside.'),
  roomMs: z
    .number()
    .nullable()
    .describe(
      'Time until the queue is full if the other system remains unreachable; null if it is not filling up.',
    ),
  unreachable: z
    .string()
    .nullable()
    .describe('Why this server, which is the standby, could not reach the other system.'),
  blocked: z
    .string()
    .optional()
    .describe('Why the standby could not take over this forward, if this server is active.'),
  missing: z
    .string()
    .optional()
    .describe(
      'Which messages the other system has lost, if a loss was detected in the last hour, and which subscriptions it refuses.',
    ),
  queue: z
    .string()
    .optional()
    .describe('The queue that it reads. `waiting`, `aside` and `fill` are those of that queue.'),
  fetched: z.number().optional().describe('Messages fetched since this server became active.'),
  fill: fillSchema.optional(),
  ...queueFacts,
});

export function forwardReportsOf(
  server: QueueReportDeps & Pick<ServerContext, 'forwards' | 'settings'>,
): ForwardReport[] {
  const factsOf = queueFactsIn(server);
  return server.forwards.list().map((status) => ({
    ...withOtherProfile(status, () => server.settings.differs('forwards')),
    to: status.to === null ? null : addressOrigin(status.to),
    roomMs: status.roomMs !== null && status.roomMs < TIME_TO_FULL_MS_MAX ? status.roomMs : null,
    ...factsOf(forwardQueueName(status.name)),
    ...(status.queue !== undefined && { fill: factsOf(status.queue).fill }),
  }));
}

export const forwardsEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the forwards with their states, and the messages that were set aside.',
  query: {
    name: 'name of a forward: adds `from`',
    aside: `name of a forward: adds the oldest ${DEAD_LETTERS_SHOWN_MAX} of its messages that were set aside`,
  },
  responseSchema: z.object({
    isServing: z.boolean(),
    forwards: listOf(forwardSchema),
    from: listOf(z.string())
      .optional()
      .describe(
        'Filters of the topics that the forward sends, or its queue. Absent if it is not in the profile.',
      ),
    aside: listOf(deadLetterSchema).optional(),
  }),
  handle: async (server, _, { query, principal }) => {
    const name = query.get('aside');
    const forwards = forwardReportsOf(server);
    const from = server.profile.forwards[query.get('name') ?? '']?.from;
    const common = { isServing: serves(server.pair.state), forwards, ...(from && { from }) };
    if (name === null) return common;
    if (!forwards.some((one) => one.name === name))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('the name of a forward'));
    return {
      ...common,
      aside: await turnsOf(server.clock).run(
        listDeadLetters(server.broker, ownerOf(server, name), seesPreviews(server, principal)),
      ),
    };
  },
});

export const forwardCommandEndpoint = endpoint({
  role: 'run',
  meaning:
    "Pauses or resumes a forward, or tests its connection without sending anything. The test uses the forward in this server's profile, even if that is not applied yet.",
  requestSchema: z.discriminatedUnion('type', [
    z.object({ type: z.enum(['pause', 'resume']), name: z.string(), why: z.string() }),
    z.object({ type: z.literal('try'), name: z.string() }),
  ]),
  expectedBody: 'a command for forwards',
  responseSchema: resultSchema({
    trouble: z
      .object({ why: z.string(), todo: z.string() })
      .nullable()
      .describe('Why the connection test failed; null if it succeeded.'),
    warnings: listOf(z.string())
      .optional()
      .describe('What the test found that works, but may not do what you expect.'),
    isApplied: z
      .literal(false)
      .optional()
      .describe('Present if the test used settings of the profile that are not applied yet.'),
  }),
  // Either server may have to connect after a takeover.
  needsActive: ({ type }) => type !== 'try',
  event: (body) =>
    body.type === 'try' ? null : { order: 'forward', why: `${body.type} ${body.name}: ${body.why}` },
  handle: async (server, body, { principal }) => {
    const { forwards, clock } = server;
    const { type, name } = body;
    if (type === 'try') {
      const { result, isApplied } = await tryForwardOfFile(server, name);
      const more = isApplied ? {} : { isApplied };
      return result.kind === 'works'
        ? doneResult({ trouble: null, warnings: result.warnings, ...more })
        : doneResult({ trouble: { why: result.why, todo: result.todo }, ...more });
    }
    const refusal = await withCommitTimeout(
      clock,
      type === 'pause' ? forwards.pause(name, principal.name, body.why) : forwards.resume(name),
    );
    if (refusal === 'unconfirmed') return unconfirmedResult();
    return refusal === null ? doneResult({ trouble: null }) : refusedBy(refusal);
  },
});

const queueCommandSchema = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('skip'),
    name: z.string(),
    oldest: z
      .union([z.strictObject({ before: timestamp }), z.strictObject({ count: z.int().min(1) })])
      .describe('The oldest messages to set aside: those that arrived before a time, or a given number.'),
  }),
  z.strictObject({
    type: z.enum(['retry', 'remove']),
    name: z.string(),
    numbers: messageNumbersSchema.optional(),
  }),
  z.strictObject({ type: z.literal('end'), name: z.string() }),
]);
type QueueCommand = z.infer<typeof queueCommandSchema>;

export const forwardQueueEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Sets queued messages of a forward aside (`skip`), sends those that were set aside again (`retry`) or removes them (`remove`), or removes the queue of a forward that is no longer in any profile, with the messages that were set aside (`end`).',
  requestSchema: queueCommandSchema,
  expectedBody: 'a command for the messages of a forward',
  responseSchema: resultSchema({
    messages: z.number().describe('Number of messages affected.'),
    aside: z.number().optional().describe('For `end`: how many of them had been set aside.'),
    isFull: z
      .boolean()
      .optional()
      .describe('True if the other messages stay where they were, because there is no space for them.'),
    missing: missingNumbersSchema,
    ...heldShape,
  }),
  needsActive: () => true,
  handle: (server, body, { principal }) => {
    const why = `${body.type} ${body.name}${detailText(body)}`;
    return withTally(server, { order: 'forward', why }, principal.name, (tally) =>
      changeQueue(server, body, tally),
    );
  },
});

function detailText(body: QueueCommand): string {
  if (body.type !== 'skip') return 'numbers' in body ? numbersText(body.numbers) : '';
  return 'count' in body.oldest
    ? `, count ${body.oldest.count}`
    : `, before ${new Date(body.oldest.before).toJSON()}`;
}

async function changeQueue(server: ServerContext, body: QueueCommand, tally: MessageTally) {
  const { forwards, clock } = server;
  const { name } = body;
  const status = forwards.list().find((one) => one.name === name);
  if (status === undefined) return refusedBy(noSuchForward(name));
  if (body.type === 'end') {
    server.dropMonitor.flush(forwardQueueName(name));
    const refusal = await withCommitTimeout(clock, forwards.end(name, tally));
    if (refusal === 'unconfirmed') return unconfirmedResult();
    const { waiting, aside } = status;
    return refusal === null ? doneResult({ messages: waiting + aside, aside }) : refusedBy(refusal);
  }
  const queue = ownerOf(server, name);
  if (body.type !== 'skip' && body.numbers !== undefined) {
    const [command, numbers] = [body.type === 'retry' ? returnDeadLetters : discardDeadLetters, body.numbers];
    return inTurn(server, queue, () => command(server, queue, numbers, tally));
  }
  const moved = await whileMoving(
    server,
    name,
    body.type === 'skip'
      ? forwards.skip(name, body.oldest, tally)
      : body.type === 'retry'
        ? forwards.requeueDeadLetters(name, tally)
        : forwards.removeDeadLetters(name, tally).then((messages) => ({ messages, isFull: false })),
  );
  if (moved === 'unconfirmed') return unconfirmedResult();
  if (body.type === 'remove') server.drops.countPurged(deadLetterQueueOf(queue), moved.messages);
  return doneResult(moved);
}

/** Waits as long as the dead letters of the forward change, because millions of messages take many commits. */
async function whileMoving<T>(
  server: ServerContext,
  name: string,
  work: Promise<T>,
): Promise<T | 'unconfirmed'> {
  const { broker, pair, clock } = server;
  const progress = (): string => {
    const letters = broker.queues.get(deadLetterQueueOf(ownerOf(server, name)))?.queue;
    return `${letters?.next ?? 0} ${letters?.length ?? 0}`;
  };
  for (;;) {
    const before = progress();
    const result = await withCommitTimeout(clock, work);
    if (result !== 'unconfirmed' || !pair.takesClients || progress() === before) return result;
  }
}

const ownerOf = ({ broker, profile }: ServerContext, name: string): string =>
  deadLetterOwnerOf(broker, profile.forwards, name);

const noSuchForward = (name: string): string => `there is no forward ${name}`;

const refusedBy = (why: string) => refusedResult('LS_FORWARD_ORDER', forwardApiErrors.LS_FORWARD_ORDER(why));
