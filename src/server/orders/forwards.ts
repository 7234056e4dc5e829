/** Defines the endpoints that list and control forwards, which send messages to other systems. */
import * as z from 'zod';
import { AdminFault, adminFaults, listOf, report, time } from '../../admin/index.ts';
import { deadLettersOf } from '../../core/broker/index.ts';
import { placeIn } from '../../core/forwards/index.ts';
import { serves } from '../../core/pair/index.ts';
import type { ForwardReport } from '../../core/verdict/index.ts';
import { queueOf } from '../../runtime/forwards/index.ts';
import { inTime, unconfirmed } from '../commits.ts';
import { forwardOrderFaults } from '../faults.ts';
import type { ServerParts } from '../parts.ts';
import { deadLetter, LETTERS_MAX, lettersOf } from './dead-letters.ts';
import { done, order, refused } from './order.ts';
import { fillSchema, queueFacts, queueFactsIn, type QueueParts } from './queue-facts.ts';

/** A queue that takes longer than this to fill is treated as never filling. */
const ROOM_MS_MAX = 365 * 86_400_000;

export const forward = z.object({
  name: z.string(),
  state: z
    .enum(['runs', 'waits', 'stopped', 'paused', 'leftOver', 'stands by'])
    .describe(
      'runs: messages are leaving, or none are queued. waits: it is not connected or no message leaves, and it retries. stopped: it retries too, but an operator has to fix the cause. leftOver: it is no longer in any profile. stands by: the other server forwards.',
    ),
  since: time,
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
  oldestAt: time.nullable().describe('When the oldest queued message arrived.'),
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
  fill: fillSchema.optional(),
  ...queueFacts,
});

export function forwardsOf(server: QueueParts & Pick<ServerParts, 'forwards'>): ForwardReport[] {
  const factsOf = queueFactsIn(server);
  return server.forwards.list().map((sight) => ({
    ...sight,
    to: sight.to === null ? null : placeIn(sight.to),
    roomMs: sight.roomMs !== null && sight.roomMs < ROOM_MS_MAX ? sight.roomMs : null,
    ...factsOf(queueOf(sight.name)),
  }));
}

export const forwardsPage = order({
  role: 'look',
  meaning: 'Lists the forwards with their states, and the messages that were set aside.',
  query: { aside: `name of a forward: adds the oldest ${LETTERS_MAX} of its messages that were set aside` },
  answers: z.object({
    isServing: z.boolean(),
    forwards: listOf(forward),
    aside: listOf(deadLetter).optional(),
  }),
  act: (server, _, { query }) => {
    const name = query.get('aside');
    const forwards = forwardsOf(server);
    const common = { isServing: serves(server.pair.state), forwards };
    if (name === null) return common;
    if (!forwards.some((one) => one.name === name))
      throw new AdminFault('LS_ADMIN_BODY', adminFaults.LS_ADMIN_BODY('the name of a forward'));
    return { ...common, aside: lettersOf(server.broker, queueOf(name)) };
  },
});

export const forwardOrder = order({
  role: 'run',
  meaning: 'Pauses or resumes a forward, or tests its connection without sending anything.',
  takes: z.discriminatedUnion('type', [
    z.object({ type: z.enum(['pause', 'resume']), name: z.string(), why: z.string() }),
    z.object({ type: z.literal('try'), name: z.string() }),
  ]),
  wanted: 'a command for forwards',
  answers: report({
    trouble: z
      .object({ why: z.string(), todo: z.string() })
      .nullable()
      .describe('Why the connection test failed; null if it succeeded.'),
    warnings: listOf(z.string())
      .optional()
      .describe('What the test found that works, but may not do what you expect.'),
  }),
  // Either server may have to connect after a takeover.
  needsActive: ({ type }) => type !== 'try',
  event: (asked) =>
    asked.type === 'try' ? null : { order: 'forward', why: `${asked.type} ${asked.name}: ${asked.why}` },
  act: async ({ forwards, clock }, asked, { who }) => {
    const { type, name } = asked;
    if (type === 'try') {
      if (!forwards.list().some((one) => one.name === name))
        return done({ trouble: { why: noSuchForward(name), todo: '' } });
      const result = await forwards.try(name);
      return result.kind === 'works'
        ? done({ trouble: null, warnings: result.warnings })
        : done({ trouble: { why: result.why, todo: result.todo } });
    }
    const word = await inTime(
      clock,
      type === 'pause' ? forwards.pause(name, who.name, asked.why) : forwards.resume(name),
    );
    if (word === 'unconfirmed') return unconfirmed();
    return word === null ? done({ trouble: null }) : refusedBy(word);
  },
});

export const forwardQueueOrder = order({
  role: 'decide',
  meaning:
    'Sets queued messages of a forward aside (`skip`), sends those that were set aside again (`retry`) or removes them (`remove`), or removes the queue of a forward that is no longer in any profile, with the messages that were set aside (`end`).',
  takes: z.discriminatedUnion('type', [
    z.strictObject({
      type: z.literal('skip'),
      name: z.string(),
      oldest: z
        .union([z.strictObject({ before: time }), z.strictObject({ count: z.int().min(1) })])
        .describe('The oldest messages to set aside: those that arrived before a time, or a given number.'),
    }),
    z.strictObject({ type: z.enum(['retry', 'remove', 'end']), name: z.string() }),
  ]),
  wanted: 'a command for the messages of a forward',
  answers: report({
    messages: z.number().describe('Number of messages affected.'),
    aside: z.number().optional().describe('For `end`: how many of them had been set aside.'),
    isFull: z
      .boolean()
      .optional()
      .describe('True if the other messages stay where they were, because there is no space for them.'),
  }),
  needsActive: () => true,
  event: ({ type, name }) => ({ order: 'forward', why: `${type} ${name}` }),
  act: async (server, asked) => {
    const { forwards, clock } = server;
    const { name } = asked;
    const sight = forwards.list().find((one) => one.name === name);
    if (sight === undefined) return refusedBy(noSuchForward(name));
    if (asked.type === 'end') {
      server.dropWatch.flush(queueOf(name));
      const word = await inTime(clock, forwards.end(name));
      if (word === 'unconfirmed') return unconfirmed();
      const { waiting, aside } = sight;
      return word === null ? done({ messages: waiting + aside, aside }) : refusedBy(word);
    }
    const moved = await whileMoving(
      server,
      name,
      asked.type === 'skip'
        ? forwards.skip(name, asked.oldest)
        : asked.type === 'retry'
          ? forwards.retryAside(name)
          : forwards.removeAside(name).then((messages) => ({ messages, isFull: false })),
    );
    return moved === 'unconfirmed' ? unconfirmed() : done(moved);
  },
});

/** Waits as long as the dead letters of the forward change, because millions of messages take many commits. */
async function whileMoving<T>(
  { broker, pair, clock }: ServerParts,
  name: string,
  work: Promise<T>,
): Promise<T | 'unconfirmed'> {
  const progress = (): string => {
    const letters = broker.queues.get(deadLettersOf(queueOf(name)))?.queue;
    return `${letters?.next ?? 0} ${letters?.length ?? 0}`;
  };
  for (;;) {
    const before = progress();
    const result = await inTime(clock, work);
    if (result !== 'unconfirmed' || !pair.takesClients || progress() === before) return result;
  }
}

const noSuchForward = (name: string): string => `there is no forward ${name}`;

const refusedBy = (why: string) => refused('LS_FORWARD_ORDER', forwardOrderFaults.LS_FORWARD_ORDER(why));
