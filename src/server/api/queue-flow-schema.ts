/** The fields that say how the messages of a queue are moving. */
import * as z from 'zod';
import { timestamp } from '../../admin/index.ts';
import { STALL_CAUSES } from '../../base/index.ts';

export const queueCounts = z.object({
  received: z.number(),
  acknowledged: z.number(),
  redelivered: z.number(),
});

const stall = z
  .object({ cause: z.enum(STALL_CAUSES), why: z.string(), todo: z.string() })
  .nullable()
  .describe('Why the messages are not moving, and what to do; null if they are, or if there are none.');

export const queueFlowFields = {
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
};

export const sessionFlowSchema = z.object({
  ready: z.number(),
  unacknowledged: z.number(),
  acknowledged: z.number().describe('Since the client connected.'),
  lastAcknowledgedAt: timestamp.nullable(),
  stall,
});
