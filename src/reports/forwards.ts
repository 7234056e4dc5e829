/** What a server reports about a forward. */
import * as z from 'zod';
import { fillSchema, queueFacts } from './queues.ts';
import { timestamp, type Report } from './schema.ts';

export const forwardSchema = z.object({
  name: z.string(),
  state: z
    .enum(['runs', 'waits', 'stopped', 'paused', 'leftOver', 'stands by'])
    .describe(
      'runs: messages are leaving, or none are queued. waits: it is not connected or no message leaves, and it retries. stopped: it retries too, but an operator has to fix the cause. leftOver: it is no longer in any profile. stands by: the other server forwards, or the pair is in quarantine.',
    ),
  since: timestamp,
  to: z.string().nullable().describe('The address in use, without user, path and password.'),
  isConnected: z.boolean(),
  isCollecting: z.boolean().describe('False: its queue is not declared yet, so it gets no messages.'),
  why: z.string(),
  todo: z.string(),
  waiting: z.number().describe('Number of queued messages.'),
  waitingBytes: z.number(),
  oldestAt: timestamp.nullable().describe('When the oldest queued message arrived.'),
  rate: z.number().describe('Messages per second in the last minute.'),
  sent: z.number().describe('Messages sent since this server became active.'),
  dropped: z.number().describe('Messages dropped since then, other than by an operator.'),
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
      'Which messages the other system has lost or may get twice, if that was detected in the last hour, and which subscriptions it refuses.',
    ),
  queue: z
    .string()
    .optional()
    .describe('The queue that it reads. `waiting`, `aside` and `fill` are those of that queue.'),
  fetched: z.number().optional().describe('Messages fetched since this server became active.'),
  fill: fillSchema.optional(),
  ...queueFacts,
});
export type ForwardReport = Report<typeof forwardSchema>;
