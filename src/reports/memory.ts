/** What a server reports about its memory. Source: docs/reference/limits.md, "Memory". */
import * as z from 'zod';
import { ALARM_STEPS, MEMORY_LEVELS } from '../base/index.ts';
import { listOf, type Report } from './schema.ts';

const limit = z.object({
  bytes: z.number(),
  source: z.enum(['machine', 'controlGroup', 'profile']),
  heapBytes: z.number(),
});
export type MemoryLimit = Report<typeof limit>;

const state = z.object({
  level: z.enum(MEMORY_LEVELS).describe('`full`: the active server refuses what would add to the state.'),
  bytes: z.number(),
  bytesMax: z.number(),
  isStandbyLimit: z.boolean().describe('The standby has less memory, and sets `bytesMax`.'),
  kinds: listOf(z.object({ kind: z.string(), count: z.number(), bytes: z.number() })),
  offlineSessions: z.number(),
});
export type StateMemoryReport = Report<typeof state>;

const alarm = z.object({
  step: z.enum(ALARM_STEPS),
  recent: z.enum(ALARM_STEPS).describe('The highest step of the last minute.'),
  usedBytes: z.number().describe("What the system can't reclaim."),
  heapBytes: z.number(),
  alarms: z.number(),
  disconnects: z.number(),
});
export type MemoryAlarmReport = Report<typeof alarm>;

export const memorySchema = z.object({
  limit: limit.describe(
    "The memory that this server may use, what sets that limit, and what Node's heap has for lasting objects.",
  ),
  state: state.describe('The memory that the lasting state takes, with the largest kind first.'),
  alarm: alarm
    .optional()
    .describe('The measured memory, and what the server does because it is nearly full.'),
  deliveries: z
    .object({
      bytes: z.number(),
      bytesMax: z.number(),
      waiting: z.number().describe('Consumers that wait for it.'),
    })
    .optional()
    .describe('The memory for messages on their way to clients.'),
});
export type MemoryReport = Report<typeof memorySchema>;

export const clientMemorySchema = z.object({
  isForSubscriptions: z.boolean().optional(),
  bytes: z.number(),
  bytesMax: z.number(),
  holders: listOf(
    z.object({
      clientId: z.string(),
      user: z.string().nullable(),
      address: z.string(),
      isConnected: z.boolean(),
      bytes: z.number(),
    }),
  ),
});
export type MemoryUse = Report<typeof clientMemorySchema>;
